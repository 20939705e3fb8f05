// Tells lists that are data, such as entities or labels, from lists of messages, content parts or alternative answers.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"

namespace rhea {

// Ends a column of dataset.column_map whose list is one value: response=cities[].
inline constexpr std::string_view kWholeList = "[]";

// Tell whether the field at `path` is a list to be written as one JSON array.
bool is_list_response(const JsonView& record, std::string_view path);
bool is_list_prompt(const JsonView& record, std::string_view path);

// Does what read_messages() does, but writes content that is a list of data as JSON.
std::vector<jinja::Value> read_messages_with_lists(const JsonView& list);

}  // namespace rhea
