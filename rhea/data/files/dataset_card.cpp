#include "rhea/data/files/dataset_card.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/hub/path_pattern.h"

#include <fmt/ranges.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

namespace fs = std::filesystem;

struct CardSubset {
  std::string name;
  bool is_default = false;
  fs::path data_dir;
  std::map<std::string, std::vector<std::string>> patterns = {};  // by split; none: file names tell the splits
};

std::string card_header(const fs::path& readme) {
  const std::string text = fs::is_regular_file(readme) ? read_file(readme) : "";
  const std::string_view card = trimmed(text, " \r\n\xEF\xBB\xBF");
  const std::size_t end = card.find("\n---");
  return card.starts_with("---") && end != std::string_view::npos ? std::string(card.substr(0, end + 1)) : "";
}

std::vector<YAML::Node> one_or_many(const YAML::Node& node) {
  if (!node || node.IsNull()) {
    return {};
  }
  return node.IsSequence() ? std::vector<YAML::Node>(node.begin(), node.end()) : std::vector<YAML::Node>(1, node);
}

CardSubset read_card_subset(const YAML::Node& config) {
  CardSubset subset{.name = config["config_name"].as<std::string>("default"), .data_dir = config["data_dir"].as<std::string>("")};
  subset.is_default = config["default"].as<bool>(false) || subset.name == "default";
  for (const YAML::Node& entry : one_or_many(config["data_files"])) {
    const std::string split = entry.IsMap() ? entry["split"].as<std::string>() : "train";
    for (const YAML::Node& pattern : one_or_many(entry.IsMap() ? entry["path"] : entry)) {
      subset.patterns[split].push_back((subset.data_dir / pattern.as<std::string>()).lexically_normal().string());
    }
  }
  return subset;
}

std::vector<CardSubset> read_card_subsets(const fs::path& readme) {
  const std::string header = card_header(readme);
  if (header.find("\nconfigs:") == std::string::npos) {
    return {};
  }
  try {
    std::vector<CardSubset> subsets;
    for (const YAML::Node& config : one_or_many(YAML::Load(header)["configs"])) {
      if (config.IsMap()) {  // old cards list bare names
        subsets.push_back(read_card_subset(config));
      }
    }
    return subsets;
  } catch (const YAML::Exception& error) {
    fail("{}: cannot read `configs:` ({}). Correct it, or name the data files in dataset.path", readme.string(), error.what());
  }
}

std::vector<std::string> all_patterns(const CardSubset& subset) {
  std::vector<std::string> all;
  for (const auto& [split, patterns] : subset.patterns) {
    all.insert(all.end(), patterns.begin(), patterns.end());
  }
  return all.empty() ? std::vector{(subset.data_dir / "**").lexically_normal().string()} : all;
}

class CardFiles {
 public:
  CardFiles(const fs::path& folder, const std::vector<fs::path>& files) : folder_(folder) {
    for (const fs::path& file : files) {
      names_.push_back(file.lexically_relative(folder).string());
    }
  }

  std::vector<fs::path> matching(const std::vector<std::string>& patterns) const {
    std::vector<fs::path> files;
    for (const std::string& name : names_) {
      const auto selects = [&name](const std::string& pattern) {
        return matches_path_pattern(pattern, name) && (!is_repository_metadata(name) || is_repository_metadata(pattern));
      };
      if (std::ranges::any_of(patterns, selects)) {
        files.push_back(folder_ / name);
      }
    }
    return files;
  }

 private:
  fs::path folder_;
  std::vector<std::string> names_;  // relative to the folder
};

CardSubset choose_subset(const DatasetRoot& root, const std::vector<CardSubset>& subsets, const std::string& name) {
  std::vector<std::string> names;
  for (const CardSubset& subset : subsets) {
    if (name.empty() ? subset.is_default || subsets.size() == 1 : subset.name == name) {
      return subset;
    }
    names.push_back(subset.name);
  }
  if (name.empty()) {
    fail_usage("{}: the dataset has no default subset; its subsets are {}. Choose one with dataset.subset=NAME", root.name,
               fmt::join(names, ", "));
  }
  fail_usage(
      "{0}: the dataset has no subset {1:?}; its subsets are {2}. Choose one with dataset.subset=NAME. It applies to all "
      "paths, so to mix different subsets, name their folders instead: {0}/FOLDER",
      root.name, name, fmt::join(names, ", "));
}

std::vector<fs::path> choose_card_split(const DatasetRoot& root, const CardFiles& files, const CardSubset& subset,
                                        const std::string& split) {
  std::vector<std::string> present;
  for (const auto& [name, patterns] : subset.patterns) {
    if (!files.matching(patterns).empty()) {
      present.push_back(name);
    }
  }
  const std::string usual = present.size() == 1 ? present.front() : "train", wanted = split.empty() ? usual : split;
  if (std::ranges::find(present, wanted) == present.end()) {
    fail_usage("{}: subset {} has no split {:?}; there are {}. Name one with dataset.split", root.name, subset.name, wanted,
               fmt::join(present, ", "));
  }
  log_info("{}: subset {:?}, split {:?}", root.name, subset.name, wanted);
  std::vector<fs::path> chosen = files.matching(subset.patterns.at(wanted));
  keep_data_formats(chosen);
  return chosen;
}

}  // namespace

std::optional<std::vector<fs::path>> choose_files_by_card(const DatasetRoot& root, const std::vector<fs::path>& files,
                                                          const std::string& subset, const std::string& split) {
  std::vector<CardSubset> subsets = read_card_subsets(root.path / "README.md");
  const CardFiles candidates(root.path, files);
  // A local copy may hold only some of the subsets.
  std::erase_if(subsets, [&](const CardSubset& each) { return candidates.matching(all_patterns(each)).empty(); });
  if (subsets.empty()) {
    return std::nullopt;
  }
  const CardSubset chosen = choose_subset(root, subsets, subset);
  if (chosen.patterns.empty()) {
    const DatasetRoot inner{.path = root.path / chosen.data_dir, .name = (root.name / chosen.data_dir).string()};
    return choose_data_files(inner, candidates.matching(all_patterns(chosen)), split);
  }
  return choose_card_split(root, candidates, chosen, split);
}

std::vector<std::string> patterns_of_subset(const DatasetRoot& root, const std::string& subset) {
  const std::vector<CardSubset> subsets = read_card_subsets(root.path / "README.md");
  if (subsets.empty()) {
    return {};
  }
  return all_patterns(choose_subset(root, subsets, subset));
}

}  // namespace rhea
