#include "rhea/finetune/plan/unmapped_columns.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/tasks/detect_choices.h"

#include <fmt/ranges.h>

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

// Without an "assistant", "user" is more often a name.
bool may_hold_question(const JsonView& record, std::string_view field) {
  const std::string name = canonical_field_name(field);
  if (name == "user" || name == "human") {
    return match_field(record, "assistant").has_value();
  }
  return name == "text" || name == "passage" || is_one_of_fields(name, kPromptNames) || is_one_of_fields(name, kInputNames);
}

// Returns the fields that may belong to the question, and whose text the model would not see.
std::vector<std::string> unread_fields(const JsonView& record, const ChatSchema& schema) {
  const std::string prompt = field_text(record, schema.prompt);
  const std::string seen = fmt::format("{}\n{}\n{}", field_text(record, schema.system), prompt, field_text(record, schema.input));
  const auto is_seen = [&seen](const std::string& text) { return seen.find(trimmed(text)) != std::string::npos; };
  const auto is_shown = [&](const std::string& field) {
    const std::vector<std::string> items = text_list(field_at(record, field));
    return items.empty() ? is_seen(field_text(record, field)) : std::ranges::all_of(items, is_seen);
  };
  std::vector<std::string> unread;
  if (!std::ranges::all_of(choice_fields(record), is_shown)) {  // what they are about may have any name
    for (const std::string_view name : record.names()) {
      if (!schema.uses(name) && !is_metadata_field(name) && name != kSplitColumn) {
        unread.emplace_back(name);
      }
    }
    return unread;
  }
  for (const std::string_view name : record.names()) {
    const std::string text = may_hold_question(record, name) && !schema.uses(name) ? field_text(record, name) : "";
    if (!is_seen(text) && text.find(trimmed(prompt)) == std::string::npos && text != field_text(record, schema.response)) {
      unread.emplace(unread.begin(), name);
    }
  }
  return unread;
}

std::string unread_question_error(const JsonView& record, const ChatSchema& schema, const std::vector<std::string>& unread,
                                  const ColumnMap& map, bool takes_tables) {
  std::vector<std::string_view> inputs = {schema.prompt, schema.input};
  std::erase(inputs, "");
  inputs.insert(inputs.end(), unread.begin(), unread.end());
  std::string remedy = "join these fields in one";
  if (takes_tables && (inputs.size() > 2 || !choice_fields(record).empty())) {
    remedy = fmt::format("add {} {} (without any input that gives the answer away)", columns_setting("dataset.inputs", inputs),
                         columns_setting("dataset.outputs", std::array{schema.response}));
  } else if (inputs.size() == 2) {
    remedy = "add " + map.setting_with({{"input", unread.front()}});
  }
  return fmt::format("{}: the prompt is {:?}, so the model would not see {:?}. To show that too, {}. To leave it out, add {}",
                     record.file(), schema.prompt, fmt::join(unread, ", "), remedy,
                     map.setting_with({{"prompt", std::string(schema.prompt)}}));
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

void reject_unread_question(const DatasetConfig& dataset) {
  constexpr int kSurveyedRecords = 1000;
  const DataFormat format = spec_of(dataset).format;
  const ColumnMap map(dataset.column_map);
  const auto names_prompt = [](const ColumnMap::Entry& entry) { return is_one_of_fields(entry.first, kPromptNames); };
  if ((format != DataFormat::kChat && format != DataFormat::kPrompt) || is_table(dataset) ||
      std::ranges::any_of(map.entries(), names_prompt)) {
    return;
  }
  for (const std::string& path : dataset.path) {
    std::string error;
    int records = 0;
    int incomplete = 0;
    failure_of([&] {  // building the dataset reports a record that cannot be read, with advice
      const ChatRecordReader reader(dataset.column_map, /*reads_prompts=*/format == DataFormat::kPrompt);
      visit_records(dataset_files(dataset, {path}), mapped_columns(dataset.column_map), [&](const JsonView& record) {
        const ChatSchema schema = reader.find_schema(record).value_or(ChatSchema());
        const bool is_plain = !schema.prompt.empty() && !schema.has_request && !field_at(record, schema.prompt).is_array();
        const std::vector<std::string> unread = is_plain ? unread_fields(record, schema) : std::vector<std::string>();
        if (!unread.empty() && incomplete++ == 0) {
          error = unread_question_error(record, schema, unread, map, /*takes_tables=*/format == DataFormat::kChat);
        }
        return ++records < kSurveyedRecords;
      });
    });
    if (10 * incomplete > records) {  // a copy of the prompt may differ from it in a few records
      fail_usage("{}", error);
    }
  }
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
