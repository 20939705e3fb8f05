#include "rhea/finetune/plan/own_splits.h"

#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/finetune/plan/split_marks.h"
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

std::set<std::string> values_of(const SplitColumn& column) {
  std::set<std::string> all;
  for (const auto& [path, values] : column) {
    all.insert(values.begin(), values.end());
  }
  return all;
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
      if (split_keyword(split).empty() || is_training_split(split)) {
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
    validation.path = std::move(paths);
  }
}

bool adopt_split_column(TrainConfig& config, const SplitColumn& column, bool chooses_training, bool chooses_validation) {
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

}  // namespace

bool adopt_own_splits(TrainConfig& config, const KeyTable& keys, bool may_choose_validation) {
  const DatasetConfig& dataset = config.dataset;
  const bool is_chosen =
      keys.is_given("validation.split") || keys.is_given("validation.share") || keys.is_given("validation.split_by");
  const bool chooses = may_choose_validation && holds_out_examples(config.validation) && !is_chosen;
  const auto is_folder = [](const std::string& path) { return std::filesystem::is_directory(path); };
  const bool wants_training_data = !keys.is_given("dataset.split") || is_training_split(dataset.split);
  if (!is_surveyed(dataset)) {
    if (const auto column = wants_training_data ? read_split_column_of_stream(dataset) : std::nullopt) {
      reject_test_data(dataset, *column);
    }
    return false;
  }
  const SplitColumn column = has_local_records(dataset) ? read_split_column(dataset) : SplitColumn();
  bool has_changed = false;
  if (chooses && std::ranges::all_of(dataset.path, is_folder) && has_validation_files(dataset)) {
    config.validation.split = "validation";
  } else {
    has_changed = adopt_split_column(config, column, !keys.is_given("dataset.split"), chooses);
  }
  if (wants_training_data) {
    reject_test_data(dataset, has_changed ? read_split_column(dataset) : column);
  }
  const auto has_split = [&dataset](const auto& file) { return file.second.contains(dataset.split); };
  const bool names_rows = keys.is_given("dataset.split") && std::ranges::any_of(column, has_split);
  if (wants_training_data && !names_rows && has_local_records(dataset)) {
    reject_other_split_columns(dataset);
    if (!keys.is_given("dataset.split")) {
      reject_files_without_split(dataset);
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
