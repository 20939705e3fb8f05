// Reads the fields of a record as texts and messages, whether they come from JSON or from the cells of a table.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

jinja::Value read_tools_cell(const JsonView& cell);

// Tells whether the text begins as a JSON object or a Python dict does, or a list of them.
bool begins_as_structure(std::string_view text);
// Tells whether it also fails to parse.
bool is_broken_structure(std::string_view text);

// Returns the value at a path (find_field). Throws Error if it is missing.
JsonView field_at(const JsonView& record, std::string_view path);

// Numbers, booleans and objects are written as JSON. Empty if the field is missing or null.
std::string field_text(const JsonView& record, std::string_view path);

// Tells whether the text is what a failed formula leaves in a cell, such as #REF!.
bool is_spreadsheet_error(std::string_view text);

// Returns why a record with this prompt or response is skipped: "the WHAT is empty". Empty if it is not.
std::string cell_defect(std::string_view what, std::string_view text);

// Returns an empty text for what pandas writes in place of a missing value.
std::string without_missing_value(std::string text);
// As cell_defect(), and such a value counts as empty.
std::string response_defect(const std::string& text);

// Returns the contents of a text that is one Markdown code block, and any other text as it is.
std::string_view without_code_fence(std::string_view text);

// Returns the prompt followed by Alpaca's input, if that is not blank.
std::string with_input(std::string prompt, std::string_view input);

// Returns the texts of a list that has nothing else, such as alternative answers. Empty for any other value.
std::vector<std::string> text_list(const JsonView& field);

// Returns a system prompt, which is a text, Anthropic's blocks or Gemini's parts. Empty if the field is missing or null.
std::string system_text(const JsonView& record, std::string_view path);
std::string system_text(const JsonView& value);

// Reads a list of messages in the form of OpenAI's APIs, ShareGPT or Gemini, or the JSON text of one.
std::vector<jinja::Value> read_conversation(const JsonView& field);

// Returns the turns of "Human: ... Assistant: ... Human: ... Assistant:", a prompt of Anthropic's HH-RLHF. Empty for other text.
std::vector<jinja::Value> transcript_turns(std::string_view prompt);

// Reads [prompt, response] pairs, or messages.
void append_history(const JsonView& cell, std::vector<jinja::Value>& messages);

// Returns whether the text has this key of a JSON object or Python dict.
bool has_key_text(const std::string& text, std::string_view key);

// Appends `text` as one message of `role`, unless the field is a list of messages, as in TRL's conversational datasets.
void append_turn(const JsonView& field, std::string_view role, const std::string& text, std::vector<jinja::Value>& messages);

// Keeps the messages out of the loss.
void mask_messages(std::span<jinja::Value> messages);

bool has_prompt_field(const JsonView& record);

// Tells whether the record is what `rhea predict` writes for a blank row: nulls, and perhaps its note.
bool is_blank_record(const JsonView& record);

}  // namespace rhea
