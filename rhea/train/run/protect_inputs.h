// Keeps a run from exposing or replacing its own inputs, or files that it did not write.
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

// Makes a folder of the run no more readable than the run's data.
void limit_readers_of_run(const TrainConfig& config, const std::filesystem::path& folder);

// Checks every input of the config in that way, and that the places of a fine-tune's results hold nothing else.
void protect_inputs(const TrainConfig& config);

}  // namespace rhea
