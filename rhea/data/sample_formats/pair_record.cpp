#include "rhea/data/sample_formats/pair_record.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/record_fields.h"

#include <set>

namespace rhea {
namespace {

// The fields of one record, and which of them have been read.
class PairFields {
 public:
  PairFields(const JsonView& record, const ColumnMap& columns) : record_(&record), columns_(&columns) {}

  // Returns the record's name for a field, once; empty if it is missing, null or taken.
  std::string_view take(std::string_view name) {
    const auto field = match_field(*record_, columns_->column_of(name));
    return field && record_->has(*field) && taken_.insert(*field).second ? *field : "";
  }

  std::vector<jinja::Value> chat_ending_with(const char* name) {
    const JsonView field = columns_->require(*record_, name);
    std::vector<jinja::Value> messages;
    take(name);
    append(field, "assistant", field_text(*record_, match_field(*record_, columns_->column_of(name)).value_or("")), messages);
    if (!is_assistant(messages.front())) {
      return messages;
    }
    prompt_ = prompt_.empty() ? read_prompt() : prompt_;
    if (prompt_.empty()) {
      field.refuse(
          "there is no prompt before this answer. Add a field \"prompt\", or put the whole chat into \"{}\". For plain texts "
          "that include the prompt, use dataset.format=preference_text",
          name);
    }
    messages.insert(messages.begin(), prompt_.begin(), prompt_.end());
    return messages;
  }

  [[nodiscard]] std::vector<std::string> unused() const {
    std::vector<std::string> names;
    for (const auto& [name, value] : record_->fields()) {
      if (!taken_.contains(name) && !value.is_null()) {
        names.emplace_back(name);
      }
    }
    return names;
  }

 private:
  static void append(const JsonView& field, std::string_view role, const std::string& text, std::vector<jinja::Value>& messages) {
    if (field.is_object()) {
      messages.push_back(read_message(field));
    } else {
      append_turn(field, role, text, messages);
    }
  }

  std::vector<jinja::Value> read_prompt() {
    std::string_view prompt;
    for (const char* name : {"prompt", "messages", "conversations", "instruction", "question", "input"}) {
      prompt = prompt.empty() ? take(name) : prompt;
    }
    std::vector<jinja::Value> messages;
    if (prompt.empty()) {
      return messages;
    }
    if (const std::string_view history = take("history"); !field_text(*record_, history).empty()) {
      append_history((*record_)[history], messages);
    }
    const JsonView field = (*record_)[prompt];
    std::string text = field_text(*record_, prompt);
    const std::string input = field.is_array() || field.is_object() ? "" : field_text(*record_, take("input"));
    text += trimmed(input).empty() ? "" : (text.empty() ? "" : "\n\n") + input;
    append(field, "user", text, messages);
    return messages;
  }

  const JsonView* record_;
  const ColumnMap* columns_;
  std::set<std::string_view> taken_;
  std::vector<jinja::Value> prompt_;
};

}  // namespace

ColumnMap pair_columns(const std::vector<std::string>& column_map) {
  return ColumnMap(column_map, std::vector<std::string>{"prompt", "messages", "conversations", "chosen", "rejected", "tools",
                                                        "system", "input", "history"});
}

PairRecord read_pair(const JsonView& record, const ColumnMap& columns) {
  PairFields fields(record, columns);
  PairRecord pair{.chats = {fields.chat_ending_with("chosen"), fields.chat_ending_with("rejected")}};
  for (std::vector<jinja::Value>& chat : pair.chats) {
    if (string_field(chat.front(), "role") == "system") {
      continue;
    }
    const auto field = columns.find(record, "system");
    if (field && !field->string().empty()) {
      chat.insert(chat.begin(), make_message("system", field->string()));
    }
    fields.take("system");
  }
  if (const std::string_view tools = fields.take("tools"); !tools.empty()) {
    pair.tools = read_tools(record[tools]);
  }
  pair.unused_fields = fields.unused();
  return pair;
}

}  // namespace rhea
