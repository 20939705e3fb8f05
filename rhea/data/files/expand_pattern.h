// The files and folders that a pattern with * ? [ ] or ** names.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

// Returns them in no order. A part of the path that is ** stands for any number of folders, also none. It does not enter hidden
// folders, or what runs have written.
std::vector<std::filesystem::path> expand_pattern(const std::string& pattern);

// Runs may write beside the data that they read: their folders, and caches.
bool is_written_by_runs(const std::filesystem::path& folder);

}  // namespace rhea
