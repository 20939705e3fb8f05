#include "rhea/finetune/plan/unmapped_columns.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/log.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_dataset.h"

#include <algorithm>
#include <map>
#include <set>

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

// Returns the record's column of labels, unless the run reads or keeps it.
std::string idle_label_column(const DatasetConfig& dataset, const JsonView& record) {
  std::vector<std::string> unused;
  if (spec_of(dataset).format == DataFormat::kInstruct) {
    const auto format = build_instruct_format({.prompt_template = dataset.prompt_template, .column_map = dataset.column_map});
    unused = format->read_samples(record).samples.front().unused_fields;
  } else {
    unused = ChatRecordReader(dataset.column_map, /*reads_prompts=*/false, read_options(dataset)).read(record).unused_fields;
  }
  const auto found = std::ranges::find_if(unused, [&](const std::string& name) {
    const auto keeps_it = [&](const std::string& kept) { return kept == "*" || match_field(record, kept) == name; };
    return is_one_of_fields(name, kPreferenceLabelNames) && std::ranges::none_of(dataset.columns, keeps_it) &&
           !keeps_it(dataset.weight_column);
  });
  return found == unused.end() ? "" : *found;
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

void reject_unclear_labels(const DatasetConfig& dataset) {
  const DataFormat format = spec_of(dataset).format;
  const auto decides = [](const std::string& entry) { return entry.starts_with("mark="); };
  if ((format != DataFormat::kChat && format != DataFormat::kInstruct) || is_table(dataset) ||
      std::ranges::any_of(dataset.column_map, decides)) {
    return;
  }
  std::string column;
  std::set<std::string> values;
  const auto is_binary = [&](const JsonView& record) {
    const auto has = [&record](std::string_view name) { return match_field(record, name).has_value(); };
    if (values.empty() && std::ranges::any_of(kPreferenceLabelNames, has)) {
      column = idle_label_column(dataset, record);
    }
    const std::string value = column.empty() ? "" : field_text(record, column);
    values.insert(value);
    return value == "0" || value == "1";
  };
  // Building the dataset reports a record that cannot be read, with advice.
  failure_of([&] { visit_records(dataset_files(dataset, dataset.path), mapped_columns(dataset.column_map), is_binary); });
  if (values == std::set<std::string>{"0", "1"}) {
    const ColumnMap map(dataset.column_map);
    fail_usage(
        "a 0 in the column {:?} marks a bad response, or is a class. To skip such rows, add {}. To train on them too, add {}",
        column, map.setting_with({{"mark", column}}), map.setting_with({{"mark", ""}}));
  }
}

}  // namespace rhea
