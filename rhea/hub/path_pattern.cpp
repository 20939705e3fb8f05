#include "rhea/hub/path_pattern.h"

#include <fnmatch.h>

#include <filesystem>
#include <vector>

namespace rhea {

bool matches_path_pattern(const std::string& pattern, const std::string& path) {
  if (pattern.find("**") == std::string::npos) {
    return ::fnmatch(pattern.c_str(), path.c_str(), FNM_PATHNAME) == 0;
  }
  if (("/" + pattern + "/").find("/**/") == std::string::npos) {  // as in data/**.json
    return ::fnmatch(pattern.c_str(), path.c_str(), 0) == 0;
  }
  const std::filesystem::path whole = path;
  const std::vector<std::filesystem::path> names(whole.begin(), whole.end());
  std::vector<bool> matched(names.size() + 1);  // [n]: the pattern so far matches the first n names
  matched[0] = true;
  for (const std::filesystem::path& part : std::filesystem::path(pattern)) {
    const std::vector<bool> before = matched;
    const bool crosses_folders = part == "**";
    matched[0] = crosses_folders && before[0];
    for (std::size_t n = 1; n <= names.size(); ++n) {
      if (crosses_folders) {
        matched[n] = matched[n - 1] || (before[n] && n < names.size());
      } else {
        matched[n] = before[n - 1] && ::fnmatch(part.c_str(), names[n - 1].c_str(), 0) == 0;
      }
    }
  }
  return matched.back();
}

ListingScope scope_of_pattern(const std::string& pattern) {
  if (pattern.starts_with('/') || pattern.find("./") != std::string::npos) {
    return {};  // such a folder would change the meaning of the URL
  }
  const std::size_t wildcard = pattern.find_first_of("*?[\\");
  const std::size_t slash = pattern.rfind('/', wildcard);
  return {.folder = slash == std::string::npos ? "" : pattern.substr(0, slash),
          .is_recursive = pattern.find('/', wildcard) != std::string::npos || pattern.find("**") != std::string::npos};
}

}  // namespace rhea
