#include "rhea/eval/confidence/field_spans.h"

#include "rhea/core/json_string.h"
#include "rhea/core/json_text.h"
#include "rhea/data/table/response_lines.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

std::size_t closing_quote(std::string_view json, std::size_t opening) {
  std::size_t at = opening + 1;
  while (json[at] != '"') {
    at += json[at] == '\\' ? 2 : 1;
  }
  return at;
}

// Returns the position of the comma or brace that ends a member of a valid object.
std::size_t member_delimiter(std::string_view json, std::size_t at) {
  for (int depth = 0; depth > 0 || (json[at] != ',' && json[at] != '}'); ++at) {
    if (json[at] == '"') {
      at = closing_quote(json, at);
    } else if (json[at] == '{' || json[at] == '[') {
      ++depth;
    } else if (json[at] == '}' || json[at] == ']') {
      --depth;
    }
  }
  return at;
}

}  // namespace

std::optional<FieldSpans> locate_json_fields(std::string_view text) {
  const std::size_t first = text.find_first_of("{[");
  const std::size_t last = text.rfind('}');
  if (last == std::string_view::npos || first > last || !is_valid_json(text.substr(first, last + 1 - first)) ||
      text.find('\0') < last) {
    return std::nullopt;
  }
  FieldSpans spans{.closing = last, .value_ends = ",} \n", .spell_key = json_string};
  for (std::size_t at = first; text.find('"', at) < last;) {
    FieldSpan field{.begin = at};
    field.key.begin = text.find('"', at);
    field.key.end = closing_quote(text, field.key.begin) + 1;
    field.name = parse_json(text.substr(field.key.begin, field.key.end - field.key.begin)).get<std::string>();
    field.value = text.find_first_not_of(": \t\r\n", field.key.end);
    field.value += text[field.value] == '"' ? 1 : 0;
    at = member_delimiter(text, field.key.end);
    field.end = text.find_last_not_of(" \t\r\n", at - 1) + 1;
    spans.fields.push_back(std::move(field));
  }
  return spans;
}

std::optional<FieldSpans> locate_line_fields(std::string_view text) {
  const std::optional<std::vector<ResponseLine>> lines = read_lines(text);
  if (!lines) {
    return std::nullopt;
  }
  FieldSpans spans{.closing = lines->back().end, .value_ends = "\n", .spell_key = line_key};
  for (const ResponseLine& line : *lines) {
    spans.fields.push_back({.name = line.cell.name,
                            .begin = spans.fields.empty() ? line.key.begin : spans.fields.back().end,
                            .key = line.key,
                            .value = std::min(text.find_first_not_of(" \"", line.key.end), line.end),
                            .end = line.end});
  }
  return spans;
}

FieldSpans locate_only_field(std::string_view text, const std::string& name) {
  const std::size_t value = std::min(text.find_first_not_of(" \t\r\n"), text.size());
  return {.fields = {{.name = name, .value = value, .end = text.size()}}, .closing = text.size()};
}

}  // namespace rhea
