// The keys that a recipe has added to a config, which a copy of it as its base class, or a member of a larger struct, lacks.
#pragma once

#include <string>

namespace rhea {

struct TrainConfig;

// Returns "section.key = value" on a line for each that changes what is learned. Paths are left out, since machines may differ
// in them.
std::string describe_own_settings(const TrainConfig& config);

}  // namespace rhea
