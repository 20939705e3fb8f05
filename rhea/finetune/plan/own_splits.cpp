#include "rhea/finetune/plan/own_splits.h"

#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/data/files/dataset_splits.h"
#include "rhea/data/files/decompress.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/table/table_records.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/split_names.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <ranges>

namespace rhea {
namespace {

constexpr std::uint64_t kMostSearchedBytes = std::uint64_t{1} << 30;

// False if the survey could not read it, or for a stream.
bool is_surveyed(const DatasetConfig& dataset) {
  return spec_of(dataset).format != DataFormat::kAuto;
}

bool has_validation_files(const DatasetConfig& dataset) {
  DatasetConfig validation = dataset;
  validation.split = "validation";
  try {
    const std::vector<SourceFile> trained = dataset_files(dataset, dataset.path);
    return std::ranges::none_of(dataset_files(validation, dataset.path), [&trained](const SourceFile& file) {
      return std::ranges::count(trained, file.path, &SourceFile::path) > 0;
    });
  } catch (const UsageError&) {
    return false;
  }
}

// Each file has a value for each split of its rows, and an empty one for rows without a split.
using SplitColumn = std::map<std::string, std::set<std::string>>;

// A JSON file may have the key in some records only. In a huge one, the first record decides.
bool may_mark_later_rows(const SourceFile& file) {
  if ((file.kind != SourceKind::kJsonLines && file.kind != SourceKind::kJson) || file.size == 0 ||
      file.size > kMostSearchedBytes) {
    return false;
  }
  const MappedFile mapped(file.path);
  const auto has = [&mapped](std::string_view key) {
    return memmem(mapped.bytes().data(), mapped.bytes().size(), key.data(), key.size()) != nullptr;
  };
  return has(R"("split")") || has(R"("Split")") || has(R"("SPLIT")");
}

// Of the rows that would be trained on.
SplitColumn read_split_column(DatasetConfig dataset) {
  constexpr std::size_t kMostSplits = 32;
  if (dataset.inputs.empty()) {
    dataset.inputs = mapped_columns(dataset.column_map);  // they find the header
  }
  const auto rows = table_records(dataset);
  SplitColumn column;
  for (std::size_t i = 0; i < rows->files().size(); ++i) {
    std::set<std::string>& values = column[rows->files()[i].path.string()];
    const bool reads_all = may_mark_later_rows(rows->files()[i]);
    rows->visit_file(i, [&](const JsonView& record) {
      const std::optional<std::string> value = split_of_record(record);
      values.insert(value.value_or(""));
      return (value || reads_all) && values.size() <= kMostSplits;
    });
  }
  return column;
}

std::set<std::string> values_of(const SplitColumn& column) {
  std::set<std::string> all;
  for (const auto& [path, values] : column) {
    all.insert(values.begin(), values.end());
  }
  return all;
}

// Returns the split that a word of the name stands for: "TestData", "trainset", "held-out", "tickets (test)". Words such as "dev"
// and "eval" mean too many things, and count only alone.
std::string split_named_by(const std::string& name) {
  std::vector<std::string> words = singular_words(name);
  for (std::string& word : words) {
    for (const std::string_view filler : {"set", "data", "split"}) {
      word.resize(word.size() - (word.ends_with(filler) ? filler.size() : 0));
    }
  }
  std::erase(words, "");
  const std::string joined = fmt::to_string(fmt::join(words, ""));
  if (std::ranges::count(words, "test") + std::ranges::count(words, "testing") > 0 ||
      joined.find("holdout") != std::string::npos || joined.find("heldout") != std::string::npos) {
    return "test";
  }
  if (std::ranges::count(words, "validation") > 0) {
    return "validation";
  }
  return words.size() == 1 ? split_keyword(joined) : "";
}

std::string value_that_means(const std::set<std::string>& values, std::string_view split) {
  const auto means_it = [split](const std::string& value) {
    return split_named_by(value) == split || split_of(value + ".csv") == split;
  };
  const auto found = std::ranges::find_if(values, means_it);
  return found == values.end() ? "" : *found;
}

// A file may mark only its validation or test rows.
std::string training_split(const std::set<std::string>& values) {
  const std::string train = value_that_means(values, "train");
  const bool marks_others = !value_that_means(values, "validation").empty() || !value_that_means(values, "test").empty();
  return train.empty() && marks_others && values.contains("") ? "train" : train;
}

void log_other_splits(const DatasetConfig& dataset) {
  const std::vector<std::string> header = dataset.inputs.empty() ? mapped_columns(dataset.column_map) : dataset.inputs;
  for (const SourceFile& file : dataset_files(dataset, dataset.path)) {
    if (file.sheet != dataset.split) {
      continue;
    }
    for (const auto& [split, rows] : count_other_splits(*open_records(file, "", read_options(dataset), {.names = header}))) {
      const std::string text = fmt::format("{}: {} rows are not trained on, because their split is {:?} instead of {:?}",
                                           file.path.string(), with_thousands(rows), split, dataset.split);
      if (split_of(split + ".csv").empty() || is_training_split(split)) {
        log_warning("{}", text);
      } else {
        log_info("{}", text);
      }
    }
  }
}

// Every file of a validation set must have such rows.
void choose_validation_rows(const SplitColumn& column, bool chooses, ValidationConfig& validation) {
  const std::string split = chooses ? value_that_means(values_of(column), "validation") : lower_case(validation.split);
  std::vector<std::string> paths;
  for (const auto& [path, values] : column) {
    if (!split.empty() && values.contains(split)) {
      paths.push_back(path);
    }
  }
  if (chooses && (paths.size() == 1 || paths.size() == column.size())) {
    validation.split = split;
  }
  if (validation.path.empty() && paths.size() == 1 && column.size() > 1) {
    validation.path = paths.front();
  }
}

bool adopt_split_column(TrainConfig& config, bool chooses_training, bool chooses_validation) {
  const SplitColumn column = read_split_column(config.dataset);
  const std::set<std::string> values = values_of(column);
  const std::string train = training_split(values);
  if (!chooses_training || train.empty() || values.size() < 2) {
    const ValidationConfig& validation = config.validation;
    if (validation.path.empty() && !validation.split.empty() && values.contains(lower_case(validation.split))) {
      fail_usage(
          "the rows of validation.split would be trained on. The column {:?} has {:?}: name the training rows with dataset.split",
          kSplitColumn, fmt::join(values, ", "));
    }
    return false;
  }
  config.dataset.split = train;
  log_info(
      "of the splits {:?} in the column {:?}, only {:?} is trained on, with any unmarked rows. An empty dataset.split= takes all",
      fmt::join(values, ", "), kSplitColumn, train);
  choose_validation_rows(column, chooses_validation, config.validation);
  return true;
}

// Looks at the names of the file and of those of its folders that not all files share. Texts have titles such as
// "blood-test.txt", and sources have folders of tests, so there only a whole name beside "train" counts.
bool is_named_as_held_out(const SourceFile& file, const std::filesystem::path& shared, bool has_training_name) {
  const auto holds_out = [&](const std::filesystem::path& name) {
    const std::string split =
        has_training_name && split_named_by(name).empty() ? split_of(lower_case(name)) : split_named_by(name);
    return split == "test" || split == "validation";
  };
  std::filesystem::path own = file.path.lexically_relative(shared);
  own = (is_compressed_suffix(own.extension().string()) ? own.replace_extension() : own).replace_extension();
  if (!is_records(file.kind)) {
    return has_training_name && singular_words(own.filename().string()).size() == 1 && holds_out(own.filename());
  }
  return std::ranges::any_of(own, holds_out);
}

void reject_held_out_files(const DatasetConfig& dataset, const std::string& path) {
  const std::vector<SourceFile> files = dataset_files(dataset, {path});
  std::filesystem::path shared = files.front().path.parent_path();
  for (const SourceFile& file : files) {
    while (shared.has_relative_path() && !file.path.string().starts_with(shared.string() + "/")) {
      shared = shared.parent_path();
    }
  }
  const bool has_training_name = std::ranges::any_of(files, [](const SourceFile& file) {
    const std::string name = lower_case(file.path.stem());
    return name == "train" || (is_records(file.kind) && name.ends_with("train"));
  });
  const auto is_held_out = [&](const SourceFile& file) { return is_named_as_held_out(file, shared, has_training_name); };
  if (const auto file = std::ranges::find_if(files, is_held_out);
      file != files.end() && !std::ranges::all_of(files, is_held_out)) {
    fail_usage(
        "{} includes {}, whose name says that it is held out. List the files to train on in dataset.path, with commas, or take "
        "all "
        "with an empty dataset.split=",
        path, file->path.string());
  }
}

// A stream is not surveyed, but a small one can be read in advance.
bool is_small_local_stream(const DatasetConfig& dataset) {
  std::uint64_t bytes = 0;
  const bool is_local = dataset.streaming && !dataset.path.empty() && std::ranges::none_of(dataset.path, is_hub_dataset);
  const auto add_sizes = [&] {
    for (const SourceFile& file : dataset_files(dataset, dataset.path)) {
      bytes += file.size;
    }
  };
  return is_local && !failure_of(add_sizes) && bytes <= kMostSearchedBytes;
}

bool has_local_records(const DatasetConfig& dataset) {
  return std::ranges::none_of(dataset.path, is_hub_dataset) &&
         std::ranges::any_of(dataset_files(dataset, dataset.path), is_records, &SourceFile::kind);
}

std::vector<std::string> first_columns(const DatasetConfig& dataset, const SourceFile& file) {
  std::vector<std::string> names;
  const auto take_names = [&names](const JsonView& record) {
    std::ranges::transform(record.names(), std::back_inserter(names), canonical_field_name);
    return false;
  };
  failure_of([&] { visit_records({&file, 1}, dataset.inputs, take_names, read_options(dataset)); });
  return names;
}

// Of a folder with splits, only the training files are read. A further file with their columns may be meant as one.
void reject_files_without_split(const DatasetConfig& dataset, const std::string& folder) {
  const std::vector<SourceFile> trained = dataset_files(dataset, {folder});
  const SourceFile& first = trained.front();
  for (const std::string& name : is_records(first.kind) && sharded_split(first.path.lexically_relative(folder)).empty()
                                     ? names_in(folder)
                                     : std::vector<std::string>()) {
    const std::filesystem::path path = std::filesystem::path(folder) / name;
    const bool is_left = split_of(lower_case(first.path.lexically_relative(folder))) == "train" &&
                         split_of(lower_case(name)).empty() && path.extension() == first.path.extension() &&
                         std::ranges::count(trained, path, &SourceFile::path) == 0;
    if (is_left && first_columns(dataset, {.path = path, .kind = first.kind}) == first_columns(dataset, first)) {
      fail_usage(
          "{} belongs to no split of its folder. To train on it, list the files in dataset.path. To leave it out, add "
          "dataset.split=train",
          path.string());
    }
  }
}

// A column of another name than "split" may hold nothing but splits.
void reject_other_split_columns(const DatasetConfig& dataset) {
  std::map<std::string, std::set<std::string>> splits;
  std::vector<std::string> used = mapped_columns(dataset.column_map);
  used.insert(used.end(), dataset.outputs.begin(), dataset.outputs.end());
  used.emplace_back(kSplitColumn);
  bool is_first = true;
  table_records(dataset)->visit([&](const JsonView& record) {
    for (const auto& [name, value] : record.fields()) {
      const bool is_candidate = is_first ? !is_one_of_fields(name, kResponseNames) &&
                                               std::ranges::count(used, canonical_field_name(name), canonical_field_name) == 0
                                         : splits.contains(std::string(name));
      if (const std::string split = is_candidate && value.is_string() ? split_named_by(std::string(value.string())) : "";
          !split.empty() && value.string().find(' ') == std::string_view::npos) {
        splits[std::string(name)].insert(split);
      } else if (is_candidate) {
        splits.erase(std::string(name));
      }
    }
    is_first = false;
    return !splits.empty();
  });
  for (const auto& [name, found] : splits) {
    if (found.contains("train") && found.contains("test")) {
      fail_usage(
          "the column {:?} marks rows as test data. To hold them out, call it {:?}. To train on all, add an empty dataset.split=",
          name, kSplitColumn);
    }
  }
}

// Looks at what will be trained on, however it was chosen.
void reject_test_data(const DatasetConfig& dataset) {
  for (const std::string& path : dataset.path) {
    if (!is_hub_dataset(path) && !std::filesystem::is_regular_file(path)) {
      reject_held_out_files(dataset, path);
    }
  }
  for (const auto& [path, values] : has_local_records(dataset) ? read_split_column(dataset) : SplitColumn()) {
    if (const std::string test = value_that_means(values, "test"); !test.empty()) {
      fail_usage(
          "{}: rows with {:?} in the column {:?} would be trained on. Name the training rows with dataset.split, or take all "
          "with an empty dataset.split=",
          path, test, kSplitColumn);
    }
  }
}

}  // namespace

bool adopt_own_splits(TrainConfig& config, const KeyTable& keys, bool may_choose_validation) {
  const DatasetConfig& dataset = config.dataset;
  const bool is_chosen =
      keys.is_given("validation.split") || keys.is_given("validation.share") || keys.is_given("validation.split_by");
  const bool chooses = may_choose_validation && holds_out_examples(config.validation) && !is_chosen;
  const auto is_folder = [](const std::string& path) { return std::filesystem::is_directory(path); };
  const bool wants_training_data = !keys.is_given("dataset.split") || is_training_split(dataset.split);
  if (!is_surveyed(dataset)) {
    if (wants_training_data && is_small_local_stream(dataset)) {
      reject_test_data(dataset);
    }
    return false;
  }
  bool has_changed = false;
  if (chooses && std::ranges::all_of(dataset.path, is_folder) && has_validation_files(dataset)) {
    config.validation.split = "validation";
  } else if (has_local_records(dataset)) {
    has_changed = adopt_split_column(config, !keys.is_given("dataset.split"), chooses);
  }
  if (wants_training_data) {
    reject_test_data(dataset);
  }
  if (!keys.is_given("dataset.split") && has_local_records(dataset)) {
    reject_other_split_columns(dataset);
    for (const std::string& folder : dataset.path | std::views::filter(is_folder)) {
      reject_files_without_split(dataset, folder);
    }
  }
  if (!dataset.split.empty()) {
    log_other_splits(dataset);
  }
  if (chooses && !config.validation.split.empty()) {
    log_info("validating on the data's own split {:?} (validation.split)", config.validation.split);
  }
  return has_changed;
}

}  // namespace rhea
