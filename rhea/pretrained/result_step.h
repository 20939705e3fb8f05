// Which step of a run its fine-tuned model belongs to. A run that was trained further needs a new one.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

namespace rhea {

inline constexpr const char* kResultName = "result.json";
inline constexpr const char* kBaseAdapterName = "base_adapter";  // the copy of another run's adapter that this one started from

// To be written last, when all files of the result are there.
void write_result_step(const std::filesystem::path& run, std::int64_t step, bool has_merged_model = false);

// Returns whether model/ is a merged copy of the adapter that the run itself wrote, and so may be replaced.
bool wrote_merged_model(const std::filesystem::path& run);

// Nothing: there is no result, or not all of it.
std::optional<std::int64_t> read_result_step(const std::filesystem::path& run);

}  // namespace rhea
