#include "rhea/data/table/file_columns.h"

#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/sample_format.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

bool has_known_layout(const DatasetConfig& dataset) {
  const bool is_detected = !failure_of([&dataset] { resolve_dataset(dataset); });
  return is_detected || has_preference_fields(dataset_files(dataset, dataset.path), dataset.column_map);
}

}  // namespace

std::vector<std::string> renamed_inputs(const std::vector<std::string>& given, const std::vector<std::string>& trained) {
  if (given.size() != trained.size()) {
    fail_usage("dataset.inputs: the model reads {:?}. Name a column for each, in this order", fmt::join(trained, ", "));
  }
  if (std::ranges::is_permutation(given, trained)) {
    return trained;
  }
  for (std::size_t i = 0; i < given.size(); ++i) {
    const auto namesake = std::ranges::find(trained, canonical_field_name(given[i]), canonical_field_name);
    if (namesake != trained.end() && *namesake != trained[i]) {
      fail_usage(
          "dataset.inputs: {:?} would be read as {:?}. List the columns in the order of {:?}, or pair them in "
          "dataset.column_map=INPUT=COLUMN,... instead",
          given[i], trained[i], fmt::join(trained, ", "));
    }
  }
  return given;
}

// A name that the model knows keeps its place, and the others take the free ones in order.
std::vector<std::string> renamed_outputs(const std::vector<std::string>& given, const std::vector<std::string>& trained) {
  const auto is_among = [](const std::vector<std::string>& names, const std::string& name) {
    return std::ranges::count(names, canonical_field_name(name), canonical_field_name) > 0;
  };
  std::vector<std::string> unknown = given;
  std::erase_if(unknown, [&](const std::string& name) { return name == "*" || is_among(trained, name); });
  if (!unknown.empty() && given.size() != trained.size()) {
    return {};
  }
  std::vector<std::string> columns = trained;
  auto next = unknown.begin();
  for (std::string& column : columns) {
    if (next != unknown.end() && !is_among(given, column)) {
      column = *next++;
    }
  }
  return columns;
}

TableSpec with_file_columns(const TableSpec& trained, const DatasetConfig& dataset) {
  TableSpec schema = trained;
  schema.inputs = renamed_inputs(dataset.inputs, trained.inputs);
  const std::vector<std::string> outputs = renamed_outputs(dataset.outputs, trained.output_names());
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    schema.outputs[i].name = outputs[i];
  }
  return schema;
}

bool has_table_columns(const DatasetConfig& dataset, const TableSpec& trained) {
  constexpr int kSampledRecords = 100;
  const std::vector<std::string> outputs = trained.output_names();
  bool has_inputs = false;
  bool has_both = false;
  int seen = 0;
  visit_records(dataset_files(dataset, dataset.path), trained.inputs, [&](const JsonView& record) {
    const auto is_there = [&](const std::string& column) { return find_field(record, column).has_value(); };
    has_inputs = std::ranges::any_of(trained.inputs, is_there);
    has_both = has_inputs && std::ranges::any_of(outputs, is_there);
    return !has_both && ++seen < kSampledRecords;
  });
  return has_both || (has_inputs && !has_known_layout(dataset));
}

bool has_mapped_columns(const DatasetConfig& dataset) {
  const std::vector<std::string> columns = mapped_columns(dataset.column_map);
  bool has_all = false;
  visit_records(dataset_files(dataset, dataset.path), columns, [&](const JsonView& record) {
    has_all = std::ranges::all_of(columns, [&record](const std::string& name) { return find_field(record, name).has_value(); });
    if (dataset.format == "instruct" || dataset.prompt_template != DatasetConfig().prompt_template) {
      std::ignore = build_instruct_format({.prompt_template = dataset.prompt_template, .column_map = dataset.column_map})
                        ->read_samples(record);
    }
    return false;
  });
  return has_all;
}

bool names_table_columns(const DatasetConfig& dataset, const TableSpec& trained) {
  const std::vector<std::string> outputs = renamed_outputs(dataset.outputs, trained.output_names());
  bool is_same_task = !outputs.empty() && dataset.inputs.size() >= trained.inputs.size();
  if (!is_same_task || dataset.path.empty()) {
    return is_same_task;
  }
  visit_records(dataset_files(dataset, dataset.path), dataset.inputs, [&](const JsonView& record) {
    for (std::size_t i = 0; i < outputs.size(); ++i) {
      const std::string& name = trained.outputs[i].name;
      is_same_task = is_same_task && (outputs[i] == name || !find_field(record, name));
    }
    return false;
  });
  return is_same_task;
}

}  // namespace rhea
