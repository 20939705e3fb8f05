// Checksums of a fine-tune's results, in the format of xxhsum. The file is written last, so it also marks them as complete.
//
// Users edit a result's text files. A changed file counts as damaged if it holds weights, or is text that is empty or malformed.
// No result is ever deleted.
#pragma once

#include <filesystem>

namespace rhea {

inline constexpr const char* kChecksumsName = "checksums.xxh64";

// Covers the files that result.json lists, and counts only while it is listed there itself.
void write_result_checksums(const std::filesystem::path& run);

bool has_damaged_results(const std::filesystem::path& run);

// Throws Error if `folder` is the adapter/ or model/ of a run, and is damaged. Logs its edited files.
void verify_results(const std::filesystem::path& folder);

// Before the results are replaced: keeps them in a new earlier-N/, and returns its path.
std::filesystem::path back_up_results(const std::filesystem::path& run);
// Afterwards. If the weights are the same, only the files that the user has edited or added stay in that backup. `is_own_card`
// tells whether Rhea wrote a README.md.
void settle_backup(const std::filesystem::path& run, const std::filesystem::path& backup,
                   bool (*is_own_card)(const std::filesystem::path&));

// Renames a result.json that does not parse, so that the run writes its results again.
void set_aside_damaged_record(const std::filesystem::path& run);

// Where a run that trains further puts the scores of its earlier result, until back_up_results() takes them.
inline constexpr const char* kEndedScoresName = "eval/results.json.ended";

// Throws UsageError if another run's adapter names this run's model/ as its base. PEFT would apply it to the new weights.
void require_replaceable_model(const std::filesystem::path& run);

}  // namespace rhea
