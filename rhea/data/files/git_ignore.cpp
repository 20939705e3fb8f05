#include "rhea/data/files/git_ignore.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/process/spawn.h"
#include "rhea/core/storage.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/unsupported_files.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Without a repository, an empty one stands in. An explicit --git-dir also opens another user's repository, whose settings must
// therefore start no program.
constexpr const char* kListIgnored = R"(
list() { git -C "$0" --git-dir="$1" --work-tree=. -c core.fsmonitor=false ls-files -z --others --ignored --exclude-standard --directory; }
exec </dev/null
unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE
list .git 2>/dev/null && exit
empty=$(mktemp -d) || exit
trap 'rm -rf "$empty"' EXIT
git init --quiet --bare --template= "$empty" 2>/dev/null && list "$empty"
)";

std::set<fs::path> ignored_in(const fs::path& work_tree) {
  const std::optional<std::string> listing = output_of({"/bin/sh", "-c", kListIgnored, work_tree});
  if (!listing) {
    fail_usage(
        "{}: git must say which of its files are ignored, but it fails or is not installed. Install git, or name each file",
        work_tree.string());
  }
  std::set<fs::path> ignored;
  std::istringstream names(*listing);
  for (std::string name; std::getline(names, name, '\0');) {
    ignored.insert(work_tree / name.substr(0, name.find_last_not_of('/') + 1));
  }
  return ignored;
}

// Returns the folder whose rules apply to `folder`; empty if there is none.
fs::path enclosing_work_tree(fs::path folder) {
  fs::path outermost;
  for (; folder.has_relative_path(); folder = folder.parent_path()) {
    if (path_exists(folder / ".git")) {
      return folder;
    }
    if (path_exists(folder / ".gitignore")) {
      outermost = folder;
    }
  }
  return outermost;
}

// Asks git once for each repository at and below a folder.
class IgnoredPaths {
 public:
  explicit IgnoredPaths(const fs::path& top) : top_(fs::canonical(top / ".")) {
    const fs::path tree = enclosing_work_tree(top_);
    if (tree.empty() || tree == top_) {
      return;
    }
    ignored_ = ignored_in(tree);
    is_in_work_tree_ = true;
    for (fs::path folder = top_; folder != tree; folder = folder.parent_path()) {
      if (ignored_.contains(folder)) {  // it was named, so only the marks inside it count
        ignored_.clear();
        is_in_work_tree_ = false;
      }
    }
  }

  // Returns the ignored file or folder that the path lies in; empty if there is none.
  fs::path ignored_part(const fs::path& relative) {
    fs::path path = top_;
    bool has_rules = is_in_work_tree_;
    for (const fs::path& name : relative) {
      has_rules = enter(path, has_rules);
      path /= name;
      if (ignored_.contains(path)) {
        return path.lexically_relative(top_);
      }
    }
    return {};
  }

 private:
  // Returns whether rules apply inside the folder.
  bool enter(const fs::path& folder, bool has_rules) {
    const auto [entry, is_new] = entered_.try_emplace(folder, has_rules);
    if (is_new && (path_exists(folder / ".git") || (!has_rules && path_exists(folder / ".gitignore")))) {
      ignored_.merge(ignored_in(folder));
      entry->second = true;
    }
    return entry->second;
  }

  fs::path top_;
  bool is_in_work_tree_ = false;
  std::set<fs::path> ignored_;
  std::map<fs::path, bool> entered_;
};

// A .json file is more often settings or credentials.
bool is_table_or_log(const fs::path& file) {
  return has_record_format(file) && file.extension() != ".json";
}

}  // namespace

void remove_git_ignored(const std::string& name, const fs::path& top, std::vector<fs::path>& paths, bool warns) {
  IgnoredPaths git(top);
  std::vector<fs::path> kept;
  std::set<fs::path> parts;
  for (const fs::path& path : paths) {
    if (const fs::path part = git.ignored_part(path.lexically_relative(top)); part.empty()) {
      kept.push_back(path);
    } else {
      parts.insert(top / part);
    }
  }
  const bool has_ignored_records = std::ranges::any_of(parts, is_table_or_log);
  const bool keeps_only_notices = std::ranges::all_of(kept, is_readme_or_license);
  if (parts.empty() || kept.empty() || (keeps_only_notices && has_ignored_records)) {
    return;
  }
  const std::string ignored = some_file_names({.path = top, .name = name}, {parts.begin(), parts.end()});
  if (keeps_only_notices || (has_ignored_records && std::ranges::all_of(kept, is_dataset_tooling))) {
    fail_usage(
        "{}: git ignores {}, and the rest is only scripts or a README. Name the files that you mean with a pattern, such as "
        "'*.jsonl' or '**/*.py' within it",
        name, ignored);
  }
  if (warns) {
    warn_about("data", "{}: skipping what git ignores: {}. To read such a file, name it", name, ignored);
  }
  paths = std::move(kept);
}

}  // namespace rhea
