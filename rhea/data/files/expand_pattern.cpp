#include "rhea/data/files/expand_pattern.h"

#include "rhea/core/error.h"
#include "rhea/core/storage.h"
#include "rhea/data/files/working_folder.h"

#include <glob.h>

#include <algorithm>
#include <set>

namespace rhea {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> glob_paths(const std::string& pattern) {
  glob_t found{};
  const auto aborts = [](const char* /*folder*/, int code) { return is_storage_fault(code) ? 1 : 0; };
  const int status = ::glob(pattern.c_str(), GLOB_NOSORT, aborts, &found);
  std::vector<fs::path> paths;
  for (std::size_t i = 0; status == 0 && i < found.gl_pathc; ++i) {
    paths.emplace_back(found.gl_pathv[i]);
  }
  ::globfree(&found);
  if (status == GLOB_ABORTED) {
    throw StorageError(fmt::format("{}: cannot list a folder of this pattern. Check its disk", pattern), EIO);
  }
  return paths;
}

std::string glob_escaped(const fs::path& folder) {
  std::string text;
  for (const char c : folder.string()) {
    text += std::string_view("*?[\\").find(c) == std::string_view::npos ? "" : "\\";
    text += c;
  }
  return text;
}

bool is_left_out_by_double_star(const fs::path& folder) {
  return is_written_by_runs(folder) || is_written_by_tools(folder);
}

// An empty path is the working directory.
void add_with_subfolders(const fs::path& folder, std::vector<fs::path>& folders) {
  folders.push_back(folder);
  for (const fs::path& entry : glob_paths(fs::path(glob_escaped(folder)) / "*")) {
    if (fs::is_directory(fs::symlink_status(entry)) && !is_left_out_by_double_star(entry)) {
      add_with_subfolders(entry, folders);
    }
  }
}

// `head` has no **.
std::vector<fs::path> folders_at_and_below(const fs::path& head) {
  std::vector<fs::path> folders;
  for (const fs::path& top : head.empty() ? std::vector{head} : glob_paths(head)) {
    if (top.empty() || fs::is_directory(top)) {
      add_with_subfolders(top, folders);
    }
  }
  return folders;
}

std::vector<fs::path> expand_double_stars(const fs::path& pattern) {
  const auto stars = std::ranges::find(pattern, "**");
  if (stars == pattern.end()) {
    return glob_paths(pattern);
  }
  fs::path head;
  fs::path tail;
  std::for_each(pattern.begin(), stars, [&head](const fs::path& part) { head /= part; });
  std::for_each(std::next(stars), pattern.end(), [&tail](const fs::path& part) { tail /= part; });
  if (tail.empty() || tail == "*") {
    return glob_paths(head.empty() ? "." : head);  // a folder stands for all that is below it
  }
  std::vector<fs::path> paths;
  for (const fs::path& folder : folders_at_and_below(head)) {
    std::ranges::move(expand_double_stars(glob_escaped(folder) / tail), std::back_inserter(paths));
  }
  return paths;
}

// What lies in a matched folder is read with it.
void remove_nested_matches(std::vector<fs::path>& paths) {
  const std::set<fs::path> all(paths.begin(), paths.end());
  std::erase_if(paths, [&all](fs::path path) {
    while (path.has_relative_path()) {
      path = path.parent_path();
      if (all.contains(path)) {
        return true;
      }
    }
    return false;
  });
}

}  // namespace

bool is_written_by_runs(const fs::path& folder) {
  return fs::exists(folder / "run.lock") || fs::exists(folder / kCacheTag) ||
         (fs::exists(folder / "config.toml") && fs::exists(folder / "metrics.jsonl"));
}

std::vector<fs::path> expand_pattern(const std::string& pattern, ReaderVersion version) {
  if (version <= ReaderVersion::kVersion3) {
    return glob_paths(pattern);
  }
  std::vector<fs::path> paths = expand_double_stars(pattern);
  remove_nested_matches(paths);
  return paths;
}

}  // namespace rhea
