#include "rhea/finetune/plan/own_splits.h"

#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/data/files/dataset_splits.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/table/table_records.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/split_names.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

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

struct SplitColumn {
  std::set<std::string> values;
  std::vector<std::string> paths;  // of the files that have it
};

// Of the rows that would be trained on.
SplitColumn read_split_column(DatasetConfig dataset) {
  constexpr std::size_t kMostSplits = 32;
  if (dataset.inputs.empty()) {
    dataset.inputs = mapped_columns(dataset.column_map);  // they find the header
  }
  const auto rows = table_records(dataset);
  SplitColumn column;
  for (std::size_t file = 0; file < rows->files().size(); ++file) {
    std::set<std::string> values;
    rows->visit_file(file, [&values](const JsonView& record) {
      if (const std::optional<std::string> value = split_of_record(record)) {
        values.insert(*value);
      }
      return !values.empty() && values.size() <= kMostSplits;
    });
    if (!values.empty()) {
      column.values.merge(values);
      column.paths.push_back(rows->files()[file].path.string());
    }
  }
  return column;
}

std::string value_that_means(const std::set<std::string>& values, std::string_view split) {
  const auto found = std::ranges::find(values, split, [](const std::string& value) { return split_of(value + ".csv"); });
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

bool adopt_split_column(TrainConfig& config, bool chooses_training, bool chooses_validation) {
  const auto [values, paths] = read_split_column(config.dataset);
  ValidationConfig& validation = config.validation;
  const std::string train = training_split(values);
  const bool is_asked_for = validation.path.empty() && !validation.split.empty();
  const bool has_splits = chooses_training && !train.empty() && values.size() > 1;
  if (!has_splits || !config.dataset.subset.empty()) {
    if (is_asked_for && values.contains(lower_case(validation.split))) {
      fail_usage(
          "the rows of validation.split would be trained on. The column {:?} has {:?}: name the training rows with "
          "dataset.split, "
          "and give no dataset.subset",
          kSplitColumn, fmt::join(values, ", "));
    }
    if (has_splits) {
      fail_usage(
          "the column {:?} has the splits {:?}, which dataset.subset cannot choose from. To train on all, add an empty "
          "dataset.split=",
          kSplitColumn, fmt::join(values, ", "));
    }
    return false;
  }
  config.dataset.split = train;
  log_info(
      "of the splits {:?} in the column {:?}, only {:?} is trained on, with any unmarked rows. An empty dataset.split= takes all",
      fmt::join(values, ", "), kSplitColumn, train);
  if (chooses_validation) {
    validation.split = value_that_means(values, "validation");
  }
  if (validation.path.empty() && !validation.split.empty() && paths.size() == 1 && config.dataset.path.size() > 1) {
    validation.path = paths.front();
  }
  return true;
}

std::string lower_case_stem(const SourceFile& file) {
  const std::string name = lower_case(file.path.filename().string());
  return name.substr(0, name.find('.'));
}

// The file or its folder has only a split's name, or the file adds that to another file's name.
bool is_named_as_held_out(const SourceFile& file, const std::set<std::string>& stems) {
  const auto is_held_out = [](const std::string& word) {
    return word.find_first_of("-_ .") == std::string::npos && !split_keyword(word).empty() && split_keyword(word) != "train";
  };
  const std::string stem = lower_case_stem(file);
  const std::size_t gap = stem.find_last_of("-_ ");
  const bool has_twin = stems.contains(stem.substr(0, gap)) || stems.contains(stem.substr(0, gap + 1) + "train");
  return is_records(file.kind) &&
         ((has_twin && is_held_out(stem.substr(gap + 1))) || is_held_out(lower_case(file.folder().filename().string())));
}

}  // namespace

void reject_held_out_files(const DatasetConfig& dataset) {
  for (const std::string& path : dataset.path) {
    if (!is_surveyed(dataset) || !dataset.split.empty() || is_hub_dataset(path) || std::filesystem::is_regular_file(path)) {
      continue;
    }
    const std::vector<SourceFile> files = dataset_files(dataset, {path});
    std::set<std::string> stems;
    std::ranges::transform(files, std::inserter(stems, stems.end()), lower_case_stem);
    const auto is_held_out = [&stems](const SourceFile& file) { return is_named_as_held_out(file, stems); };
    const auto held_out = std::ranges::find_if(files, is_held_out);
    const auto is_other = [&is_held_out](const SourceFile& file) { return is_records(file.kind) && !is_held_out(file); };
    if (held_out != files.end() && std::ranges::any_of(files, is_other)) {
      fail_usage("{} includes {}, whose name says that it is held out. List the files to train on in dataset.path, with commas",
                 path, held_out->path.string());
    }
  }
}

bool adopt_own_splits(TrainConfig& config, const KeyTable& keys, bool may_choose_validation) {
  const DatasetConfig& dataset = config.dataset;
  const bool is_chosen =
      keys.is_given("validation.split") || keys.is_given("validation.share") || keys.is_given("validation.split_by");
  const bool chooses = may_choose_validation && holds_out_examples(config.validation) && !is_chosen;
  const auto is_folder = [](const std::string& path) { return std::filesystem::is_directory(path); };
  const auto is_file = [](const std::string& path) { return std::filesystem::is_regular_file(path); };
  if (!is_surveyed(dataset)) {
    return false;
  }
  bool has_changed = false;
  if (chooses && std::ranges::all_of(dataset.path, is_folder) && has_validation_files(dataset)) {
    config.validation.split = "validation";
  } else if (std::ranges::all_of(dataset.path, is_file)) {
    has_changed = adopt_split_column(config, !keys.is_given("dataset.split"), chooses);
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
