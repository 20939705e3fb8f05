// Converts the conventions of the common function-calling datasets (xLAM, Hermes, Glaive) to OpenAI's messages and tools.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// Tells whether the field is a list of function definitions, or the JSON text of one.
bool holds_functions(const JsonView& field);

// xLAM: parameters with Python types become JSON Schema, and with `may_list_calls`, a last response that is a JSON list of
// {"name", "arguments"} becomes tool calls. Hermes: removes what the chat template would write a second time, which is the tools
// that the system message defines, and the tags around tool results.
void convert_tool_conventions(ChatRecord& chat, bool may_list_calls);

// Glaive: "system" is "SYSTEM: ..." followed by the functions, and "chat" is a transcript. Invalid JSON in either is a defect.
bool is_glaive_record(const JsonView& record);
ChatRecord read_glaive_record(const JsonView& record);

// Turns a text that is a JSON list of calls, as `rhea predict` writes them, into those calls.
jinja::Value with_listed_calls(const jinja::Value& response);

// Returns the tools in the form of chat completions, which the server's clients send.
jinja::Value with_nested_functions(const jinja::Value& tools);

}  // namespace rhea
