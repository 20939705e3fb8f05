#include "rhea/data/files/git_ignore.h"

#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/process/spawn.h"
#include "rhea/core/storage.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/files/working_folder.h"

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

// Judges a file that links lead to by the repository in which it really lies.
class IgnoredTargets {
 public:
  explicit IgnoredTargets(const fs::path& top) : top_(fs::canonical(top / ".")) {}

  bool contains(const fs::path& relative) {
    const fs::path path = top_ / relative;
    const auto [folder, is_new] = real_folders_.try_emplace(path.parent_path());
    if (is_new) {
      folder->second = fs::weakly_canonical(path.parent_path());
    }
    const fs::path target = fs::is_symlink(path) ? fs::weakly_canonical(path) : folder->second / path.filename();
    const fs::path tree = target == path ? fs::path() : enclosing_work_tree(target.parent_path());
    return !tree.empty() && !trees_.try_emplace(tree, tree).first->second.ignored_part(target.lexically_relative(tree)).empty();
  }

 private:
  fs::path top_;
  std::map<fs::path, fs::path> real_folders_;
  std::map<fs::path, IgnoredPaths> trees_;
};

bool is_notice(const fs::path& file) {
  const std::string name = lower_case(file.filename().string());
  return name.starts_with("readme") || name.starts_with("license");
}

// A .json file is as often settings or credentials.
bool is_surely_records(const fs::path& file) {
  return has_record_format(file) && file.extension() != ".json";
}

std::uintmax_t bytes_of_files(std::span<const fs::path> files, const std::function<bool(const fs::path&)>& counts) {
  std::uintmax_t bytes = 0;
  for (const fs::path& file : files) {
    bytes += counts(file) ? fs::file_size(file) : 0;
  }
  return bytes;
}

// Tells whether ignored data outweighs the scripts that made it, or the other records in a folder that is no source repository.
bool hides_dataset(const DatasetRoot& root, std::vector<fs::path> kept, std::span<const fs::path> ignored) {
  const auto is_script = [](const fs::path& file) { return is_notice(file) || is_tooling_file(file); };
  const auto is_top_data = [&root](const fs::path& file) {
    return has_data_format(file) && !file.lexically_relative(root.path).has_parent_path();
  };
  if (std::ranges::all_of(kept, is_script) && bytes_of_files(ignored, is_top_data) > bytes_of_files(kept, is_script)) {
    return true;
  }
  if (bytes_of_files(ignored, has_record_format) <= bytes_of_files(kept, has_record_format)) {
    return false;
  }
  std::ranges::copy_if(ignored, std::back_inserter(kept), has_record_format);
  return !files_of_working_folder(root, kept, SourceOptions().text_field, /*warns=*/false);
}

}  // namespace

void remove_git_ignored(const std::string& name, std::vector<fs::path>& files, bool warns) {
  const fs::path top =
      fs::is_directory(name) ? fs::path(name) : fs::path(name.substr(0, name.find_first_of("*?[\\"))).parent_path();
  IgnoredPaths git(top);
  IgnoredTargets targets(top);
  std::vector<fs::path> kept;
  std::vector<fs::path> near_top;
  std::vector<fs::path> far_down;  // in a source repository, these belong to other packages
  std::set<fs::path> parts;
  for (const fs::path& file : files) {
    const fs::path relative = file.lexically_relative(top);
    fs::path part = git.ignored_part(relative);
    if (part.empty() && targets.contains(relative)) {
      part = relative;
    }
    if (part.empty()) {
      kept.push_back(file);
      continue;
    }
    parts.insert(top / part);
    std::vector<fs::path>& ignored = relative.parent_path().has_parent_path() ? far_down : near_top;
    ignored.push_back(file);
  }
  if (std::ranges::any_of(kept, is_surely_records)) {
    std::ranges::copy_if(far_down, std::back_inserter(near_top), is_surely_records);
  }
  const bool keeps_only_notices = std::ranges::all_of(kept, is_notice);
  if (parts.empty() || kept.empty() || (keeps_only_notices && std::ranges::any_of(near_top, is_surely_records))) {
    return;
  }
  const DatasetRoot root{.path = top, .name = name};
  const std::string ignored = some_file_names(root, {parts.begin(), parts.end()});
  if (keeps_only_notices || hides_dataset(root, kept, near_top)) {
    fail_usage("{}: this may mean what git ignores ({}), or the rest ({}). Name the files, or give a pattern for one of the two",
               name, ignored, some_file_names(root, kept));
  }
  if (warns) {
    warn_about("data", "{}: skipping what git ignores: {}. To read such a file, name it", name, ignored);
  }
  files = std::move(kept);
}

}  // namespace rhea
