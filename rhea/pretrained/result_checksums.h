// Checksums of a fine-tune's results, in the format of xxhsum. The file is written last, so it also marks them as complete.
//
// Users edit a result's text files, and may replace its weights. A checksum cannot tell that from damage, so a changed file is
// never refused and never deleted. It counts as damaged if it holds weights, or is text that is empty or malformed.
#pragma once

#include <filesystem>

namespace rhea {

inline constexpr const char* kChecksumsName = "checksums.xxh64";

// Covers the files that result.json lists, and counts only while it is listed there itself.
void write_result_checksums(const std::filesystem::path& run);

bool has_damaged_results(const std::filesystem::path& run);

// Logs the changed files of `folder`, if that is the adapter/ or model/ of a run.
void report_changed_results(const std::filesystem::path& folder);

// Before the results are replaced: keeps each of their files that no checksum vouches for in a new changed-N/, and returns its
// path. Those are the files that were damaged, edited or added, and all of them if the checksums or the record are lost.
std::filesystem::path back_up_changed_results(const std::filesystem::path& run);
// Afterwards: drops the files of that backup which the new results have too, and warns of the others.
void settle_backup(const std::filesystem::path& run, const std::filesystem::path& backup);

// Renames a result.json that does not parse, so that the run writes its results again.
void set_aside_damaged_record(const std::filesystem::path& run);

}  // namespace rhea
