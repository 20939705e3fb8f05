// Where the fields of a response stand in its text. This is all that the confidence knows of a response's form.
#pragma once

#include "rhea/tokenizers/text_span.h"

#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct FieldSpan {
  std::string name = {};
  std::size_t begin = 0;  // of the delimiter before it
  TextSpan key = {};
  std::size_t value = 0;  // where its text begins, after any quote
  std::size_t end = 0;    // of its value
};

struct FieldSpans {
  std::vector<FieldSpan> fields = {};
  std::size_t closing = 0;           // of the mark that no field follows
  std::string_view value_ends = {};  // the characters that can follow a complete value
  std::string (*spell_key)(std::string_view name) = nullptr;
};

// Returns the members of a JSON object, around which a code fence or an end token may stand; nothing for any other text.
std::optional<FieldSpans> locate_json_fields(std::string_view text);

// Returns the fields of lines of "name: value", which end with a line break; nothing for any other text.
std::optional<FieldSpans> locate_line_fields(std::string_view text);

// Returns one field without a key, whose value is the whole text.
FieldSpans locate_only_field(std::string_view text, const std::string& name);

}  // namespace rhea
