#include "rhea/data/files/expand_pattern.h"

#include "rhea/core/error.h"
#include "rhea/core/storage.h"
#include "rhea/data/files/find_sources.h"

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
  std::vector<fs::path> paths(found.gl_pathv, found.gl_pathv + (status == 0 ? found.gl_pathc : 0));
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

// Lists each folder once, also if links lead to it. Those that are no links come first, so that they keep their own names.
class FolderWalk {
 public:
  // `head` has no **. An empty one is the working directory.
  std::vector<fs::path> folders_at_and_below(const fs::path& head) {
    for (const fs::path& top : head.empty() ? std::vector{head} : sorted_folders(head)) {
      add(top);
    }
    while (!links_.empty()) {
      add(links_.extract(links_.begin()).value());
    }
    return std::move(folders_);
  }

 private:
  static std::vector<fs::path> sorted_folders(const fs::path& pattern) {
    std::vector<fs::path> folders = glob_paths(pattern);
    std::erase_if(folders, [](const fs::path& path) { return !fs::is_directory(path); });
    std::ranges::sort(folders);
    return folders;
  }

  void add(const fs::path& folder) {
    if (!seen_.insert(fs::canonical(folder / ".")).second) {
      return;
    }
    folders_.push_back(folder);
    for (const fs::path& entry : sorted_folders(fs::path(glob_escaped(folder)) / "*")) {
      if (is_written_by_runs(entry)) {
        continue;
      }
      if (fs::is_symlink(entry)) {
        links_.insert(entry);
      } else {
        add(entry);
      }
    }
  }

  std::vector<fs::path> folders_;
  std::set<fs::path> seen_;
  std::set<fs::path> links_;  // still to be entered
};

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
  for (const fs::path& folder : FolderWalk().folders_at_and_below(head)) {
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

std::vector<fs::path> expand_pattern(const std::string& pattern) {
  std::vector<fs::path> paths = expand_double_stars(pattern);
  remove_nested_matches(paths);
  return paths;
}

}  // namespace rhea
