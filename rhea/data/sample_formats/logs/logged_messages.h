// What applications write into and between normalized messages.
#pragma once

#include "rhea/chat/jinja/value.h"

#include <set>

namespace rhea {

// Joins the assistant messages of one turn: reasoning or a remark, and the tool calls that follow. Two texts stay two messages.
std::vector<jinja::Value> join_split_turns(const std::vector<jinja::Value>& messages);

// Leaves out the commentary before a final answer of the Responses API, after which the model would learn to stop.
std::vector<jinja::Value> without_commentary(const std::vector<jinja::Value>& messages);

// Applies other trainers' flags that exclude a response from the loss, and writes the characters that a call's arguments have as
// escapes.
void interpret_messages(std::vector<jinja::Value>& messages, const std::string& place);

}  // namespace rhea
