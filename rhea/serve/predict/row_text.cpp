#include "rhea/serve/predict/row_text.h"

#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {
namespace {

// Semicolons and tabs are quoted too: they separate cells in some spreadsheets, where a formula could follow them.
std::string csv_cell(std::string_view text) {
  if (text.find_first_of(",;\t\"\r\n") == std::string_view::npos && text == trimmed(text)) {
    return std::string(text);
  }
  std::string quoted = "\"";
  for (const char byte : text) {
    quoted.append(byte == '"' ? 2 : 1, byte);
  }
  return quoted + "\"";
}

std::string without_formula(const std::string& text) {
  const bool is_formula = trimmed(text).find_first_of("=+-@") == 0;
  const bool is_number = text.find_first_not_of("+-.0123456789") == std::string::npos && parse_number<double>(text);
  return is_formula && !is_number ? "'" + text : text;
}

}  // namespace

std::string jsonl_line(const PromptRow& row, const std::string& column, const Prediction& prediction) {
  std::string line(trimmed(row.json));
  std::ranges::replace_if(line, [](char byte) { return byte == '\n' || byte == '\r'; }, ' ');  // none is inside a string
  line.pop_back();
  const std::string response = prediction.problem.empty() ? json_string(prediction.response) : "null";
  return fmt::format("{}, {}: {}}}\n", line, json_string(column), response);
}

std::string csv_header(std::span<const std::string> columns, const std::string& response_column) {
  std::string header;
  for (const std::string& column : columns) {
    header += csv_cell(column) + ",";
  }
  return header + csv_cell(response_column) + "\r\n";
}

std::string csv_record(const PromptRow& row, std::span<const std::string> columns, const Prediction& prediction) {
  JsonParser parser;
  std::string json = row.json;
  const JsonView record = parser.parse(row.place, json);
  std::string line;
  for (const std::string& column : columns) {
    if (record.has(column)) {
      const JsonView value = record[column];
      line += csv_cell(value.is_string() ? std::string(value.string()) : value.to_json());
    }
    line += ',';
  }
  return line + csv_cell(without_formula(prediction.response)) + "\r\n";
}

}  // namespace rhea
