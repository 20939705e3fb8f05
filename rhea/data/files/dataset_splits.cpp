// A repository's splits differ from those of the datasets library in two ways: a file belongs to one split only (train/test/1.csv
// to test), and test.csv is found beside a folder train/. A local folder may mix formats. It is read in full unless a split is
// asked for or its names clearly form splits.
#include "rhea/data/files/dataset_splits.h"

#include "rhea/core/error.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/split_names.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <set>

namespace rhea {
namespace {

namespace fs = std::filesystem;
using Paths = std::vector<fs::path>;

// About the data, or rows that are there twice: datasets keeps what Dataset.map() returned beside the files of its cache.
bool is_not_data(const fs::path& path) {
  const std::string name = path.filename().string();
  const bool is_mapped =
      name.starts_with("cache-") && path.extension() == ".arrow" && fs::exists(path.parent_path() / "dataset_info.json");
  return is_mapped || name.starts_with("README") || name.starts_with("LICENSE") || name == "dataset_infos.json" ||
         name == "dataset_info.json" || name == "dataset_dict.json" || name == "state.json";
}

// What save_to_disk() wrote, in the order of its state.json.
Paths saved_files(const fs::path& folder) {
  Paths files;
  const JsonFile state(folder / "state.json");
  for (const JsonView& entry : state.top()["_data_files"].items()) {
    const JsonView name = entry["filename"];
    if (fs::path(name.string()).filename() != name.string() || !fs::is_regular_file(folder / name.string())) {
      name.refuse("there is no file {:?} in this folder: it was removed or renamed", name.string());
    }
    files.push_back(folder / name.string());
  }
  if (files.empty()) {
    fail_usage("{}: the dataset has no files", (folder / "state.json").string());
  }
  return files;
}

[[noreturn]] void refuse_split(const fs::path& folder, const std::string& split, const std::set<std::string>& splits) {
  if (splits.empty()) {
    fail_usage("{}: this folder has no splits; leave out dataset.split={}", folder.string(), split);
  }
  fail_usage("{}: there is no split \"{}\"; there are {}. Name one with dataset.split", folder.string(),
             split.empty() ? "train" : split, fmt::join(splits, ", "));
}

// Unless `split` names one, it is "train", or the only split if no file is outside it.
std::string choose_split_name(const std::string& folder, const std::set<std::string>& splits, const std::string& split,
                              bool has_other_files) {
  const std::string usual = splits.size() == 1 && !has_other_files ? *splits.begin() : "train";
  std::string wanted = split.empty() ? usual : split;
  if (!splits.contains(wanted)) {
    refuse_split(folder, split, splits);
  }
  log_info("{}: split {} of {}", folder, wanted, fmt::join(splits, ", "));
  return wanted;
}

Paths saved_split(const fs::path& folder, const std::string& split) {
  std::set<std::string> splits;
  const JsonFile dictionary(folder / "dataset_dict.json");
  for (const JsonView& name : dictionary.top()["splits"].items()) {
    splits.emplace(name.string());
  }
  return saved_files(folder / choose_split_name(folder.string(), splits, split, /*has_other_files=*/false));
}

std::string split_of_folders(const fs::path& path) {
  for (fs::path parent = path.parent_path(); !parent.empty(); parent = parent.parent_path()) {
    if (std::string split = split_keyword(parent.filename().string()); !split.empty()) {
      return split;
    }
  }
  return "";
}

// Keeps the files whose relative path gives a split by this rule, if there are any.
void prefer_files(const DatasetRoot& root, Paths& files, std::string (*rule)(const fs::path&)) {
  const auto has_split = [&](const fs::path& file) { return !rule(file.lexically_relative(root.path)).empty(); };
  if (std::ranges::any_of(files, has_split)) {
    std::erase_if(files, std::not_fn(has_split));
  }
}

struct SplitFiles {
  std::map<std::string, Paths> by_split;
  Paths others;
};

SplitFiles group_by_split(const DatasetRoot& root, const Paths& files) {
  SplitFiles groups;
  for (const fs::path& file : files) {
    if (!is_not_data(file)) {
      const std::string name = file.lexically_relative(root.path);
      const std::string split = split_of(has_record_format(file) ? lower_case(name) : name);
      Paths& group = split.empty() ? groups.others : groups.by_split[split];
      group.push_back(file);
    }
  }
  return groups;
}

Paths take_split(const DatasetRoot& root, const SplitFiles& groups, const std::string& split) {
  const auto names = std::views::keys(groups.by_split);
  const std::string wanted = choose_split_name(root.name, {names.begin(), names.end()}, split, !groups.others.empty());
  if (split.empty() && !groups.others.empty() && log_rank() == 0) {
    warn_about("data",
               "{}: leaving out the files that belong to no split ({}, such as {}). To read them, add them to dataset.path",
               root.name, groups.others.size(), groups.others.front().lexically_relative(root.path).string());
  }
  return groups.by_split.at(wanted);
}

Paths repository_split(const DatasetRoot& root, Paths files, const std::string& split) {
  std::erase_if(files, [&](const fs::path& file) {
    return is_not_data(file) || is_repository_metadata(file.lexically_relative(root.path));
  });
  keep_data_formats(files);
  SplitFiles groups = group_by_split(root, files);
  if (groups.by_split.empty()) {
    groups.by_split["train"].swap(groups.others);
  }
  files = take_split(root, groups, split);
  const std::size_t candidates = files.size();
  prefer_files(root, files, split_of_folders);
  keep_main_format(files);
  if (files.size() < candidates) {
    log_info("{}: reading {} of {} files, such as {}; the others have a different format or lie outside the split's folders",
             root.name, files.size(), candidates, files.front().lexically_relative(root.path).string());
  }
  return files;
}

// Among many articles or source files, some are called "train" or "test" by chance.
bool forms_splits(const SplitFiles& groups, std::size_t num_files) {
  if (groups.by_split.size() < 2) {
    return false;
  }
  const auto train = groups.by_split.find("train");
  if (train == groups.by_split.end()) {
    return groups.others.empty();
  }
  const auto is_named_as_split = [](const fs::path& file) {
    const bool has_name = file.filename().string().starts_with("train.") || file.parent_path().filename() == "train";
    return has_name && has_record_format(file);
  };
  return std::ranges::any_of(train->second, is_named_as_split) || 2 * groups.others.size() < num_files;
}

Paths local_split(const DatasetRoot& root, Paths files, const std::string& split) {
  const SplitFiles groups = group_by_split(root, files);
  if (!split.empty() || forms_splits(groups, files.size())) {
    files = take_split(root, groups, split);
    if (std::ranges::any_of(files, has_record_format)) {
      keep_data_formats(files);  // train.py beside train.jsonl
    }
    return files;
  }
  const bool has_records =
      std::ranges::any_of(files, [](const fs::path& file) { return !is_not_data(file) && has_record_format(file); });
  if (has_records) {
    std::erase_if(files, is_not_data);
    skip_attachments(root, files);
  }
  return files;
}

// The datasets library takes only the shards where there are some.
void warn_of_loose_files(const DatasetRoot& root, const Paths& files) {
  const auto name_of_file = [&root](const fs::path& file) { return file.lexically_relative(root.path).string(); };
  const auto is_shard = [&](const fs::path& file) { return !sharded_split(name_of_file(file)).empty(); };
  const auto is_loose = [&](const fs::path& file) {
    return has_record_format(file) && !is_shard(file) && split_of(name_of_file(file)) == "train";
  };
  if (const auto file = std::ranges::find_if(files, is_loose); file != files.end() && std::ranges::any_of(files, is_shard)) {
    warn_about("data", "{}: leaving out {}, which is not one of the shards in data/. To read it, add it to dataset.path",
               root.name, name_of_file(*file));
  }
}

}  // namespace

std::string split_of(const fs::path& path) {
  for (const auto rule : {sharded_split, split_of_folders}) {
    if (std::string split = rule(path); !split.empty()) {
      return split;
    }
  }
  return split_keyword(path.filename().string());
}

bool are_titled_notes(const DatasetRoot& root, const Paths& files) {
  if (is_hub_dataset(root.name) || std::ranges::any_of(files, has_record_format)) {
    return false;
  }
  const SplitFiles groups = group_by_split(root, files);
  std::map<std::vector<std::string>, std::string> split_of_title;
  for (const auto& [split, own] : groups.by_split) {
    for (const fs::path& file : own) {
      std::vector<std::string> words = singular_words(file.stem().string());
      const bool is_terse = groups.others.empty() && std::ranges::count(words, "train") > 0;
      const auto keywords = std::erase_if(words, [](const std::string& word) { return !split_keyword(word).empty(); });
      if (is_terse || keywords == 0 || words.empty() || split_of_title.try_emplace(words, split).first->second != split) {
        return false;
      }
    }
  }
  return groups.by_split.size() > 1;
}

bool is_repository_metadata(const fs::path& path) {
  static const std::set<fs::path> names = {"README.md",         "config.json",        "dataset_dict.json",
                                           "dataset_info.json", "dataset_infos.json", "dummy_data.zip"};
  const std::string folders = "/" + path.parent_path().string();
  return names.contains(path.filename()) || folders.find("/__") != std::string::npos;  // __MACOSX, __pycache__
}

Paths choose_data_files(const DatasetRoot& root, Paths files, const std::string& split) {
  if (fs::exists(root.path / "dataset_dict.json")) {
    return saved_split(root.path, split);
  }
  if (fs::exists(root.path / "state.json") && fs::exists(root.path / "dataset_info.json")) {
    if (!split.empty()) {
      refuse_split(root.name, split, {});
    }
    return saved_files(root.path);
  }
  if (split.empty() && log_rank() == 0) {
    warn_of_loose_files(root, files);
  }
  prefer_files(root, files, sharded_split);
  skip_media_files(root, files);
  const auto choose = is_hub_dataset(root.name) ? repository_split : local_split;
  Paths chosen = choose(root, std::move(files), split);
  reject_unsupported_files(root, chosen);
  return chosen;
}

}  // namespace rhea
