// Keeps a run from replacing its own inputs, or files that it did not write.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

namespace rhea {

struct TrainConfig;

// Returns whether `path` exists and is `outer` or lies inside it, following symbolic links.
bool lies_within(const std::filesystem::path& path, const std::filesystem::path& outer);

// Throws UsageError if the run would overwrite or delete `input`, which the config names as `key`.
void require_input_survives(const TrainConfig& config, std::string_view key, const std::string& input);

// Checks every input of the config in that way, and that the places of a fine-tune's results hold nothing else.
void protect_inputs(const TrainConfig& config);

}  // namespace rhea
