// Patterns for the files of a repository, in dataset cards and in hf:// paths.
#pragma once

#include <string>

namespace rhea {

// Matches like the shell: * ? and [ ] stay within a folder, and ** crosses any number of folders.
bool matches_path_pattern(const std::string& pattern, const std::string& path);

}  // namespace rhea
