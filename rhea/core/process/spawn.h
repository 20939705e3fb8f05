// Starts another program. Unlike fork(), this neither copies nor write-protects the caller's memory.
#pragma once

#include "rhea/core/descriptor.h"

#include <optional>
#include <string>
#include <vector>

namespace rhea {

// Returns the process id. command[0] is a path. In the process group 0, the process leads a new one. Throws Error.
int spawn_process(std::vector<std::string> command, const Descriptor& input, const Descriptor& output, int group);

// Runs the command to its end, and returns its standard output; nothing if it fails.
std::optional<std::string> output_of(std::vector<std::string> command);

}  // namespace rhea
