// Reads the fields of a record as texts and messages, whether they come from JSON or from the cells of a table.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// In a CSV file, a cell holds the text of a JSON array.
JsonView parsed_cell(const JsonView& cell, JsonParser& parser);

// Numbers, booleans and objects are written as JSON. Empty if the field is missing or null.
std::string field_text(const JsonView& record, std::string_view field);

// Reads [prompt, response] pairs, or messages.
void append_history(const JsonView& cell, std::vector<jinja::Value>& messages);

// Returns whether the text has this key of a JSON object or Python dict.
bool has_key_text(const std::string& text, std::string_view key);

// Appends `text` as one message of `role`, unless the field is a list of messages, as in TRL's conversational datasets.
void append_turn(const JsonView& field, std::string_view role, const std::string& text, std::vector<jinja::Value>& messages);

}  // namespace rhea
