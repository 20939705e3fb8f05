// Patterns for the files of a repository, in dataset cards and in hf:// paths.
#pragma once

#include <compare>
#include <string>

namespace rhea {

// Matches like the shell: * ? and [ ] stay within a folder, and ** crosses any number of folders.
bool matches_path_pattern(const std::string& pattern, const std::string& path);

// What one listing covers; by default the whole repository.
struct ListingScope {
  std::string folder = {};
  bool is_recursive = true;
  auto operator<=>(const ListingScope&) const = default;
};

// Returns the smallest scope that holds all matches of the pattern.
ListingScope scope_of_pattern(const std::string& pattern);

}  // namespace rhea
