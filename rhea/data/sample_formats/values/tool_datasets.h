// Converts the conventions of the common function-calling datasets (xLAM, Hermes, Glaive) to OpenAI's messages and tools.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// Tells whether the field is a list of function definitions, or the JSON text of one.
bool holds_functions(const JsonView& field);

// xLAM: converts parameters that are a map from names to Python types to JSON Schema. Returns other tools unchanged.
jinja::Value with_parameter_schemas(const jinja::Value& tools);

// xLAM: converts a response that is a JSON list of {"name", "arguments"} to tool calls. Returns other responses unchanged.
jinja::Value with_listed_calls(const jinja::Value& response);

// Hermes: tells whether the system message already defines all of the chat's tools, after <tools>.
bool system_defines_tools(const ChatRecord& chat);

// Hermes: removes <tool_response> around tool results if the template has added its own in `rendered`. Tells whether it did.
bool unwrap_tool_results(std::string_view rendered, std::vector<jinja::Value>& messages);

// Glaive: "system" is "SYSTEM: ..." followed by the functions, and "chat" is a transcript. Invalid JSON in either is a defect.
bool is_glaive_record(const JsonView& record);
ChatRecord read_glaive_record(const JsonView& record);

}  // namespace rhea
