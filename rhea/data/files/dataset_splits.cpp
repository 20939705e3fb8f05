#include "rhea/data/files/dataset_splits.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/data/files/unsupported_files.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <regex>
#include <set>

namespace rhea {
namespace {

namespace fs = std::filesystem;
using Paths = std::vector<fs::path>;

// The split that one of the name's words says. Words end at "-._ " and digits.
std::string keyword_in(const std::string& name) {
  static const std::regex keyword(
      R"((?:^|[-._ 0-9])(?:(train|training)|(validation|valid|dev|val)|(?:test|testing|eval|evaluation))(?![^-._ 0-9]))");
  std::smatch match;
  return !std::regex_search(name, match, keyword) ? "" : match[1].matched ? "train" : match[2].matched ? "validation" : "test";
}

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

Paths saved_split(const fs::path& folder, const std::string& split) {
  std::set<std::string> splits;
  const JsonFile dictionary(folder / "dataset_dict.json");
  for (const JsonView& name : dictionary.top()["splits"].items()) {
    splits.emplace(name.string());
  }
  const std::string wanted = !split.empty() ? split : splits.size() == 1 ? *splits.begin() : "train";
  if (!splits.contains(wanted)) {
    refuse_split(folder, split, splits);
  }
  log_info("{}: split {} of {}", folder.string(), wanted, fmt::join(splits, ", "));
  return saved_files(folder / wanted);
}

// "data/SPLIT-00000-of-00003.parquet" is what push_to_hub() writes; SPLIT is any word.
std::string sharded_split(const fs::path& path) {
  static const std::regex sharded(R"((\w+(\.\w+)*)-\d{5}-of-\d{5,}\..*)");
  const std::string name = path.filename().string();
  std::smatch match;
  return path.parent_path() == "data" && std::regex_match(name, match, sharded) ? match[1].str() : std::string();
}

// Removes what is not data, as far as the folder's layout tells.
void keep_data(const fs::path& folder, Paths& files, bool is_split) {
  const auto is_rows = [](const fs::path& file) { return !is_not_data(file) && is_records(kind_of(file)); };
  const auto is_pushed = [&](const fs::path& file) { return !sharded_split(file.lexically_relative(folder)).empty(); };
  if (std::any_of(files.begin(), files.end(), is_pushed)) {
    std::erase_if(files, std::not_fn(is_pushed));
  }
  skip_unsupported_files(folder, files);
  if (is_split || std::any_of(files.begin(), files.end(), is_rows)) {
    std::erase_if(files, is_not_data);
  }
}

Paths hub_files(const fs::path& folder, Paths files, const std::string& split) {
  keep_data(folder, files, !split.empty());
  std::map<std::string, Paths> by_split;
  for (const fs::path& file : files) {
    by_split[split_of(file.lexically_relative(folder))].push_back(file);
  }
  const bool each_has_one = by_split.erase("") == 0;
  const auto names = std::views::keys(by_split);
  const std::set<std::string> splits(names.begin(), names.end());
  if (split.empty() && splits.size() > 1 && !each_has_one) {
    log_warning(
        "{}: some files belong to no split, so all files are read, even those of {}. To read one split only, set dataset.split",
        folder.string(), fmt::join(splits, ", "));
  }
  if (split.empty() && (splits.size() < 2 || !each_has_one)) {
    return files;
  }
  const auto found = by_split.find(split.empty() ? "train" : split);
  if (found == by_split.end()) {
    refuse_split(folder, split, splits);
  }
  log_info("{}: split {} of {}, {} of {} files", folder.string(), found->first, fmt::join(splits, ", "), found->second.size(),
           files.size());
  return found->second;
}

}  // namespace

std::string split_of(const fs::path& path) {
  if (std::string split = sharded_split(path); !split.empty()) {
    return split;
  }
  for (fs::path parent = path.parent_path(); !parent.empty(); parent = parent.parent_path()) {
    if (std::string split = keyword_in(parent.filename().string()); !split.empty()) {
      return split;
    }
  }
  return keyword_in(path.filename().string());
}

Paths choose_data_files(const fs::path& folder, const Paths& files, const std::string& split) {
  if (fs::exists(folder / "dataset_dict.json")) {
    return saved_split(folder, split);
  }
  if (fs::exists(folder / "state.json") && fs::exists(folder / "dataset_info.json")) {
    if (!split.empty()) {
      refuse_split(folder, split, {});
    }
    return saved_files(folder);
  }
  return hub_files(folder, files, split);
}

}  // namespace rhea
