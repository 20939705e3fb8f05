#include "rhea/data/table/predicted_sheet.h"

#include "rhea/core/error.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/tables/csv_text.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_example.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::string_view kCutOffIn = "cut off: ";

bool is_predicted_row(const JsonView& record) {
  return record.is_object() && record.find("prediction_note").has_value();
}

bool is_named_as_draft(std::string_view column) {
  return column == "response" || (column.starts_with(kPredictedPrefix) && column != "predicted_tools");
}

// Each prediction adds its own note after its response. Users may add further columns after that.
std::string_view note_of_column(const JsonView& record, std::string_view column) {
  std::string_view previous;
  for (const std::string_view name : record.names()) {
    if (previous == column && name.ends_with("prediction_note")) {
      return name;
    }
    if (!name.ends_with("confidence") && !name.ends_with("confidence_kind")) {
      previous = name;
    }
  }
  return {};
}

// Tells whether a note says that a draft was cut off, but names none of the record's columns.
bool is_unnamed_cut(const JsonView& record, std::string_view note) {
  return note == "cut off" || (note.starts_with(kCutOffIn) && !record.find(note.substr(kCutOffIn.size())));
}

}  // namespace

std::vector<std::string> prediction_columns(const JsonView& record) {
  std::vector<std::string> columns;
  for (const std::string_view name : is_predicted_row(record) ? record.names() : std::vector<std::string_view>()) {
    if (name.starts_with(kPredictedPrefix) || name.ends_with("confidence") || name == "confidence_kind" ||
        name == "prediction_note" || name == "prediction_reasoning") {
      columns.emplace_back(name);
    }
  }
  return columns;
}

bool has_predicted_response(const JsonView& record) {
  return is_predicted_row(record) && record.find("response").has_value();
}

bool is_cut_off_column(const JsonView& record, std::string_view column) {
  if (!is_predicted_row(record)) {
    return false;
  }
  if (const std::string_view note = note_of_column(record, column); !note.empty() && !column.empty()) {
    return table_cell(record, note) == cut_off_note(column) || is_unnamed_cut(record, table_cell(record, note));
  }
  return is_unnamed_cut(record, table_cell(record, "prediction_note")) &&
         (is_named_as_draft(column) || table_cell(record, column).empty());
}

std::string cut_off_note(std::string_view column) {
  return is_named_as_draft(column) ? "cut off" : fmt::format("{}{}", kCutOffIn, column);
}

bool is_predicted_text(const JsonView& record, std::string_view text) {
  if (!is_predicted_row(record) || trimmed(text).empty()) {
    return false;
  }
  return std::ranges::any_of(record.fields(), [&](const auto& field) {
    return field.second.is_string() && trimmed(field.second.string()) == trimmed(text) &&
           !note_of_column(record, field.first).empty();
  });
}

std::string reasoning_column_beside(std::string_view note) {
  return std::string(note.substr(0, note.rfind('_'))) + "_reasoning";
}

std::string reasoning_column_of(const JsonView& record, std::string_view column) {
  const std::string_view note = is_predicted_row(record) ? note_of_column(record, column) : "";
  return note.empty() ? "" : reasoning_column_beside(note);
}

bool has_predicted_column(const JsonView& record, const std::string& output) {
  return is_predicted_row(record) && find_field(record, kPredictedPrefix + output).has_value();
}

std::vector<std::string> labelled_columns(const JsonView& record, const std::vector<std::string>& outputs,
                                          bool fills_empty_rows) {
  std::vector<std::string> columns = outputs;
  if (!is_predicted_row(record)) {
    return columns;
  }
  const bool takes_all = fills_empty_rows && std::ranges::all_of(table_cells(record, outputs), &std::string::empty);
  for (std::string& name : columns) {
    if (has_predicted_column(record, name) && (takes_all || !find_field(record, name))) {
      name.insert(0, kPredictedPrefix);
    }
  }
  return columns;
}

std::vector<std::string> labelled_cells(const JsonView& record, std::span<const std::string> columns) {
  std::vector<std::string> cells = table_cells(record, columns);
  if (columns.size() == 1 && is_cut_off_column(record, columns.front())) {
    return {""};
  }
  for (std::string& cell : cells) {
    cell = without_missing_value(std::move(cell));
    if (cell.starts_with('\'') && is_predicted_row(record)) {
      cell = with_formula(cell);
    }
  }
  return cells;
}

void reject_unplaced_draft(const JsonView& record, const std::string& column) {
  for (const auto& [note, value] : record.fields()) {
    if (!value.is_string() || !value.string().starts_with("cut off") ||
        !canonical_field_name(note).ends_with("prediction_note")) {
      continue;
    }
    const bool is_placed = note.ends_with("prediction_note") && std::ranges::any_of(record.names(), is_named_as_draft);
    const bool may_be_meant = is_unnamed_cut(record, value.string()) ? !is_placed : value.string() == cut_off_note(column);
    if (may_be_meant && !table_cell(record, column).empty() && !is_cut_off_column(record, column)) {
      fail_usage("{0}: {1:?} says that a draft was cut off. If that is {2:?}, delete the row. Otherwise remove the column {1:?}",
                 record.file(), note, column);
    }
  }
}

}  // namespace rhea
