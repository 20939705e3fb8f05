// Reads a preference pair from a record: two chats, which end with the chosen and the rejected response.
//
// Both are texts, messages, or one message, in the fields "chosen" and "rejected" or where OpenAI, ms-swift, LLaMA-Factory and
// Axolotl have them. A list that begins with the user or the system is the whole chat. Otherwise the prompt comes before it, with
// the fields and the names of chat_record.h. A system prompt opens a chat that has no system message.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/config/read_options.h"
#include "rhea/data/sample_formats/column_map.h"

#include <array>

namespace rhea {

struct PairRecord {
  std::array<std::vector<jinja::Value>, 2> chats = {};  // chosen, rejected
  jinja::Value tools = {};
  std::vector<std::string> unused_fields = {};
  std::string defect = {};  // why the record must be skipped; then there are no chats
};

struct TextPair {
  std::optional<std::string> prompt = {};
  std::array<std::string, 2> responses = {};  // chosen, rejected
  std::vector<std::string> unused_fields = {};
  std::string defect = {};
};

// Throws UsageError for a malformed dataset.column_map.
ColumnMap pair_columns(const std::vector<std::string>& column_map);

// Returns the paths of the chosen and the rejected response, if the record has both.
std::optional<std::array<std::string_view, 2>> find_pair_fields(const JsonView& record, const ColumnMap& columns);

// Both throw Error that begins with the record's place.
PairRecord read_pair(const JsonView& record, const ColumnMap& columns, const ReadOptions& reading = {});
TextPair read_text_pair(const JsonView& record, const ColumnMap& columns);

}  // namespace rhea
