// A row of a table with several outputs: the expected cells above each model's.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea::cli::report {
namespace {

constexpr std::size_t kLongestCell = 1000;  // bytes

struct Cell {
  std::string column, value;
};
using Cells = std::vector<Cell>;

std::string cell_value(const JsonView& value) {
  if (value.is_null()) {
    return "";
  }
  return value.is_string() ? std::string(value.string()) : value.to_json();
}

// Returns nothing if the response is not a JSON object.
std::optional<Cells> parse_cells(std::string response) {
  const std::string source = "response";
  JsonParser parser;
  try {
    Cells cells;
    for (const auto& [column, value] : parser.parse(source, response).fields()) {
      cells.push_back({.column = std::string(column), .value = cell_value(value)});
    }
    return cells;
  } catch (const Error&) {
    return std::nullopt;
  }
}

void add_columns(const Cells& cells, std::vector<std::string>& columns) {
  for (const Cell& cell : cells) {
    if (std::ranges::count(columns, cell.column) == 0) {
      columns.push_back(cell.column);
    }
  }
}

// The saved grades decide, since a column's kind may forgive another spelling.
bool is_wrong_cell(const Output& output, const std::string& column) {
  return output.correct == false && std::ranges::any_of(output.wrong_fields, [&](const WrongField& field) {
           return field.name == column || field.name.starts_with(column + ".") || field.name.starts_with(column + "[");
         });
}

std::string value_in(const Cells& cells, const std::string& column) {
  const auto cell = std::ranges::find(cells, column, &Cell::column);
  return cell == cells.end() ? "" : cell->value;
}

std::string cell_html(const std::string& column, std::string_view classes, const std::string& value) {
  return labelled_cell(text(shortened(column, kLongestCell)), classes,
                       value.empty() ? kMissing : text(shortened(value, kLongestCell)));
}

std::string response_cell_html(const std::string& column, const Cells& cells, const Cells& expected, const Output& output) {
  const std::string value = value_in(cells, column);
  if (is_wrong_cell(output, column)) {
    return cell_html(column, "wrong", value);
  }
  return cell_html(column, value == value_in(expected, column) ? "same" : "", value);
}

std::string response_row_html(const std::string& model, const Output& output, const Cells& expected,
                              const std::vector<std::string>& columns) {
  const std::string response = output.text.value_or("");
  std::string html = element("th", "", text(model));
  if (const std::optional<Cells> cells = parse_cells(response)) {
    for (const std::string& column : columns) {
      html += response_cell_html(column, *cells, expected, output);
    }
  } else {
    html += fmt::format(R"(<td class="{}" colspan="{}"><span>{}</span></td>)", output.correct == false ? "wrong" : "",
                        columns.size(), text(shortened(response, kLongestCell)));
  }
  std::string remarks = output.confidence ? fmt::format("confidence {:.2f} ", *output.confidence) : "";
  remarks += output.is_cut_off ? element("span", "badge caution", "cut off") : "";
  return element("tr", "", html + element("td", "muted", remarks));
}

}  // namespace

std::string cells_html(const Example& example, const Evaluation& evaluation) {
  const std::optional<Cells> expected = evaluation.is_table ? parse_cells(example.reference.value_or("")) : std::nullopt;
  if (!expected) {
    return "";
  }
  std::vector<std::string> columns;
  add_columns(*expected, columns);
  for (const Output& output : example.outputs) {
    add_columns(parse_cells(output.text.value_or("")).value_or(Cells()), columns);
  }
  std::string header;
  std::string expected_cells;
  for (const std::string& column : columns) {
    header += element("th", "", text(shortened(column, kLongestCell)));
    expected_cells += cell_html(column, "", value_in(*expected, column));
  }
  std::string rows = element("tr", "", "<th>expected</th>" + expected_cells + "<td></td>");
  for (std::size_t i = 0; i < example.outputs.size(); ++i) {
    rows += response_row_html(evaluation.models[i].name, example.outputs[i], *expected, columns);
  }
  const std::string head = element("thead", "", element("tr", "", "<th></th>" + header + "<th></th>"));
  return element("div", "table", element("table", "cells stacked", head + element("tbody", "", rows)));
}

}  // namespace rhea::cli::report
