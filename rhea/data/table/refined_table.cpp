#include "rhea/data/table/refined_table.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_survey.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Tells whether at most half of the responses are something other than a row of the table.
bool visit_exchanges(const DatasetConfig& dataset, const TableSpec& table, const RowVisitor& visit) {
  std::int64_t all = 0;
  std::int64_t other_responses = 0;
  const auto add = [&](const ChatRecord& chat) {
    if (chat.messages.size() < 2) {
      return true;
    }
    const std::string prompt = content_text(chat.messages[chat.messages.size() - 2]);
    const jinja::Value& last = chat.messages.back();
    const std::string response(trimmed(table.writes_lines ? json_in_response(last) : content_text(last)));
    ++all;
    if (const auto cells = cells_of_response(table, table.writes_lines ? json_of_lines(table, response) : response)) {
      visit({.prompt = prompt, .cells = *cells}, fmt::format("record {}", all));
    } else if (!response.empty()) {
      ++other_responses;
    }
    return true;
  };
  visit_chats(dataset_files(dataset, dataset.path), dataset.column_map, dataset.format, read_options(dataset), add);
  return 2 * other_responses <= all;
}

// Returns nothing if the responses are not rows of that table.
std::optional<TableSpec> widened_table(const DatasetConfig& dataset, const TableSpec& earlier) {
  TableSurvey survey(earlier.inputs, earlier.output_names());
  const auto is_text = [&earlier](std::size_t output) { return earlier.outputs[output].type == CellType::kText; };
  const bool has_rows = visit_exchanges(dataset, earlier, [&](const TableExample& row, const std::string& /*place*/) {
    survey.add_row(row.prompt, row.cells, is_text, {});
  });
  TableSpec table = survey.spec(earlier, /*writes_nulls=*/false);
  if (!earlier.rules.empty()) {
    survey.describe_columns(table, earlier, {});
  }
  const auto is_closed = [&earlier](const OutputColumn& column) {
    return !column.values.empty() && earlier.rule(column.name).kind != ColumnKind::kAmount;  // new numbers are no other task
  };
  const bool fits = has_rows && std::ranges::equal(table.outputs, earlier.outputs, {}, is_closed, is_closed);
  return fits ? std::optional(table) : std::nullopt;
}

void rename_output(TableSpec& table, OutputColumn& column, const std::string& name) {
  const std::string before = std::exchange(column.name, name);
  std::ranges::replace(table.copied, before, name);
  if (auto rule = table.rules.extract(before)) {
    table.rules[name] = rule.mapped();
  }
  if (!table.nulls) {
    return;
  }
  const auto rename_in = [&](std::set<std::string>& slots) {
    if (slots.erase(before) > 0) {
      slots.insert(name);
    }
  };
  rename_in(table.nulls->otherwise);
  for (auto& [label, slots] : table.nulls->by_label) {
    rename_in(slots);
  }
  if (table.nulls->label == before) {
    table.nulls->label = name;
  }
}

bool has_labels_of(const TableRecords& rows, const std::string& name, OutputColumn column) {
  column.name = name;
  const std::vector<OutputColumn> unseen = unseen_labels(rows, {.outputs = {column}});
  return !column.values.empty() && (unseen.empty() || unseen.front().values.size() < column.values.size());
}

}  // namespace

std::optional<TableSpec> refined_table(const DatasetConfig& dataset, const TableSpec& earlier) {
  const std::string task = fmt::format("{} -> {}", fmt::join(earlier.inputs, ", "), fmt::join(earlier.output_names(), ", "));
  const bool refines = refines_task(dataset) && !dataset.format.starts_with("preference_text");
  std::optional<TableSpec> table = refines ? widened_table(dataset, earlier) : std::nullopt;
  if (!table && dataset.format == "prompt") {
    table = earlier;  // a reward may read any kind of reference
  } else if (!table) {
    warn_about("data", "the base fills in a table ({}), but this data is another task, so the new model will not", task);
    return std::nullopt;
  }
  log_info("the model keeps its table: {}", task);
  table->writes_lines = earlier.writes_lines;
  table->key = earlier.key;
  table->key.covers_history = false;  // these examples are known only by their prompts
  return table;
}

void visit_refining_rows(const DatasetConfig& dataset, const TableSpec& table, const RowVisitor& visit) {
  if (!widened_table(dataset, table)) {
    return;
  }
  visit_exchanges(dataset, table, [&visit](const TableExample& row, const std::string& place) {
    if (!std::ranges::all_of(row.cells, &std::string::empty)) {
      visit(row, place);
    }
  });
}

TableSpec match_earlier_outputs(const DatasetConfig& dataset, TableSpec earlier) {
  if (earlier.outputs.empty()) {
    return earlier;
  }
  const auto rows = table_records(dataset);
  const std::vector<std::string> names = expand_outputs(*rows, dataset);
  for (OutputColumn& column : earlier.outputs) {
    auto name = std::ranges::find(names, canonical_field_name(column.name), canonical_field_name);
    if (name == names.end()) {
      name = std::ranges::find_if(names, [&](const std::string& other) {
        return earlier.find_output(other) == nullptr && has_labels_of(*rows, other, column);
      });
    }
    if (name == names.end()) {
      warn_about("data", "the base writes the column {:?}, but the new one will not: it is not in dataset.outputs", column.name);
    } else if (*name != column.name) {
      log_info("the column {:?} continues the model's {:?}", *name, column.name);
      rename_output(earlier, column, *name);
    }
  }
  return earlier;
}

}  // namespace rhea
