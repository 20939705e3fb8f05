#include "rhea/finetune/plan/unmapped_columns.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/log.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/detect_format.h"

#include <algorithm>
#include <map>

namespace rhea {
namespace {

// Returns the name in a column map of the part of the prompt that this column would be; empty if there is none.
std::string part_of_prompt(std::string_view column) {
  if (is_one_of_fields(column, kInputNames)) {
    return "input";
  }
  if (is_one_of_fields(column, kSystemNames)) {
    return "system";
  }
  return canonical_field_name(column) == "history" ? "history" : "";
}

}  // namespace

bool complete_column_map(DatasetConfig& dataset) {
  const DataFormat format = spec_of(dataset).format;
  if (dataset.column_map.empty() || format == DataFormat::kInstruct || spec_of(dataset).stamp == 0) {
    return false;  // a template names its columns itself, and data that the survey could not read gets its error later
  }
  const ColumnMap map(dataset.column_map);
  const auto names_own_prompt = [](const ColumnMap::Entry& entry) {
    const bool is_nested = entry.second.find_first_of(".[") != std::string::npos;
    return is_one_of_fields(entry.first, kPromptNames) && entry.first != "input" && !is_nested &&
           !is_one_of_fields(entry.second, kPromptNames);
  };
  if (std::ranges::none_of(map.entries(), names_own_prompt)) {
    return false;
  }
  std::map<std::string, std::string> unmapped;  // by their parts
  visit_records(dataset_files(dataset, dataset.path), mapped_columns(dataset.column_map), [&](const JsonView& record) {
    for (const std::string_view column : record.names()) {
      const std::string part = part_of_prompt(column);
      const auto mentions_it = [&](const ColumnMap::Entry& entry) {
        return entry.first == part || canonical_field_name(entry.second) == canonical_field_name(column);
      };
      if (!part.empty() && std::ranges::none_of(map.entries(), mentions_it)) {
        unmapped.try_emplace(part, column);
      }
    }
    return false;
  });
  for (const auto& [part, column] : unmapped) {
    log_info("the column {:?} is no part of the prompt. To train on it, set {}", column, map.setting_with({{part, column}}));
    dataset.column_map.push_back(part + "=");
  }
  return !unmapped.empty();
}

}  // namespace rhea
