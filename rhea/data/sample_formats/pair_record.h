// Reads a preference pair from a record: two chats, which end with its fields "chosen" and "rejected".
//
// Both fields are texts, messages, or one message. A list that begins with the user or the system is the whole chat. Otherwise
// the prompt comes before it, with "history" and "input" as in Alpaca. A field "system" opens a chat that has no system message.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/data/sample_formats/column_map.h"

#include <array>

namespace rhea {

struct PairRecord {
  std::array<std::vector<jinja::Value>, 2> chats = {};  // chosen, rejected
  jinja::Value tools = {};
  std::vector<std::string> unused_fields = {};
};

// Throws UsageError for a malformed dataset.column_map.
ColumnMap pair_columns(const std::vector<std::string>& column_map);

// Throws Error that begins with the record's place.
PairRecord read_pair(const JsonView& record, const ColumnMap& columns);

}  // namespace rhea
