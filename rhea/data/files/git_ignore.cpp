#include "rhea/data/files/git_ignore.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/process/spawn.h"
#include "rhea/core/storage.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/pictures/picture_records.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <sstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Without a repository, an empty one stands in. An explicit --git-dir also opens another user's repository, whose settings must
// therefore start no program.
constexpr const char* kRunGit = R"(
run() { git -C "$0" --work-tree=. -c core.fsmonitor=false "$@" || [ $? = 1 ]; }
exec </dev/null
unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE
run --git-dir=.git "$@" 2>/dev/null && exit
empty=$(mktemp -d) || exit
trap 'rm -rf "$empty"' EXIT
git init --quiet --bare --template= "$empty" 2>/dev/null && run --git-dir="$empty" "$@"
)";

std::string output_of_git(const fs::path& work_tree, std::vector<std::string> command) {
  command.insert(command.begin(), {"/bin/sh", "-c", kRunGit, work_tree.string()});
  std::optional<std::string> output = output_of(command);
  if (!output) {
    fail_usage(
        "{}: git must say which of its files are ignored, but it fails or is not installed. Install git, or name each file",
        work_tree.string());
  }
  return std::move(*output);
}

// Returns the rules that take a folder, and those above it, out of what is ignored. All other rules still hold inside it.
std::vector<std::string> exceptions_for(const fs::path& named_folder) {
  std::vector<std::string> options;
  std::string rule = "--exclude=!";
  for (const fs::path& name : named_folder) {
    rule += '/';
    for (const char byte : name.string()) {
      rule += {'\\', byte};
    }
    options.push_back(rule);
  }
  return options;
}

// It also lists a folder whose files merely happen to be all ignored.
std::set<fs::path> ignored_in(const fs::path& work_tree, const fs::path& named_folder = {}) {
  std::vector<std::string> command = exceptions_for(named_folder);
  command.insert(command.begin(), {"ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"});
  std::set<fs::path> ignored;
  std::istringstream names(output_of_git(work_tree, std::move(command)));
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
    ignored_ = ignored_in(tree, top_.lexically_relative(tree));
    is_in_work_tree_ = true;
    for (fs::path folder = top_; folder != tree; folder = folder.parent_path()) {
      ignores_all_ = ignores_all_ || ignored_.contains(folder);
    }
  }

  // Returns the ignored file or folder that the path lies in; empty if there is none.
  fs::path ignored_part(const fs::path& relative) {
    fs::path path = top_;
    bool has_rules = is_in_work_tree_;
    for (const fs::path& name : relative) {
      has_rules = enter(path, has_rules);
      path /= name;
      if (ignores_all_ || ignored_.contains(path)) {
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
  bool ignores_all_ = false;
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

// Tells whether the files are data in one format, apart from pictures and notices.
bool is_one_dataset(std::vector<fs::path> files) {
  std::erase_if(files, [](const fs::path& file) { return ends_like_picture(file.string()) || is_notice(file); });
  return std::ranges::all_of(
      files, [&files](const fs::path& file) { return has_data_format(file) && file.extension() == files.front().extension(); });
}

std::uintmax_t bytes_of_files(std::span<const fs::path> files, const std::function<bool(const fs::path&)>& counts) {
  std::uintmax_t bytes = 0;
  for (const fs::path& file : files) {
    bytes += counts(file) ? fs::file_size(file) : 0;
  }
  return bytes;
}

using IgnoredParts = std::map<fs::path, std::vector<fs::path>>;  // the files of each ignored file or folder

// Tells whether the parts that are mostly data, unlike installed packages and builds, outweigh what would be read instead.
bool is_mostly_ignored_data(const IgnoredParts& parts, std::span<const fs::path> kept) {
  const auto any_file = [](const fs::path& /*file*/) { return true; };
  std::uintmax_t bytes = 0;
  for (const auto& [part, files] : parts) {
    const std::uintmax_t data = bytes_of_files(files, has_data_format);
    bytes += 2 * data > bytes_of_files(files, any_file) ? data : 0;
  }
  if (std::ranges::any_of(kept, is_surely_records)) {
    return bytes > bytes_of_files(kept, has_record_format);
  }
  return bytes > bytes_of_files(kept, [](const fs::path& file) { return !ends_like_picture(file.string()); });
}

}  // namespace

bool remove_git_ignored(const std::string& name, std::vector<fs::path>& files, bool warns) {
  const fs::path top =
      fs::is_directory(name) ? fs::path(name) : fs::path(name.substr(0, name.find_first_of("*?[\\"))).parent_path();
  IgnoredPaths git(top);
  IgnoredTargets targets(top);
  std::vector<fs::path> kept;
  bool ignores_records_near_top = false;
  IgnoredParts parts;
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
    parts[top / part].push_back(file);
    ignores_records_near_top |= !relative.parent_path().has_parent_path() && is_surely_records(file);
  }
  if (parts.empty()) {
    return false;
  }
  const DatasetRoot root{.path = top, .name = name};
  const auto names = std::views::keys(parts);
  const std::string ignored = some_file_names(root, {names.begin(), names.end()});
  const bool keeps_only_notices = std::ranges::all_of(
      kept, [&top](const fs::path& file) { return is_notice(file) && !file.lexically_relative(top).has_parent_path(); });
  if (kept.empty() || (keeps_only_notices && ignores_records_near_top)) {
    if (!is_one_dataset(files)) {
      fail_usage(
          "{}: git ignores all that this matches ({}), and not all of it is one dataset. Name the files, or give a pattern", name,
          ignored);
    }
    if (warns) {
      log_info("{}: it has only data that git ignores, which is read: {}", name, ignored);
    }
    return true;
  }
  if (keeps_only_notices || (!path_exists(top / ".git") && is_mostly_ignored_data(parts, kept))) {
    fail_usage("{}: this may mean what git ignores ({}), or the rest ({}). Name the files, or give a pattern for one of the two",
               name, ignored, some_file_names(root, kept));
  }
  if (warns) {
    warn_about("data", "{}: skipping what git ignores: {}. To read such a file, name it", name, ignored);
  }
  files = std::move(kept);
  return false;
}

}  // namespace rhea
