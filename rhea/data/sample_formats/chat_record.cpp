#include "rhea/data/sample_formats/chat_record.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/content_checks.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/record_fields.h"

#include <algorithm>

namespace rhea {
namespace {

const std::vector<std::string> kMappableChatFields = {"messages", "conversations", "system",    "tools",       "prompt",
                                                      "response", "input",         "history",   "instruction", "output",
                                                      "question", "answer",        "completion"};
constexpr std::string_view kMappedPromptNames[] = {"prompt", "instruction", "question"};

// Sets an unset field of the schema to the first of `names` that the record has and the schema does not use yet.
void claim_field(const JsonView& record, const ChatSchema& schema, std::string_view& field,
                 std::span<const std::string_view> names) {
  for (const std::string_view name : names) {
    if (!field.empty()) {
      return;
    }
    if (const auto found = match_field(record, name); found && !schema.uses(*found)) {
      field = *found;
    }
  }
}

std::string cell_defect(std::string_view what, std::string_view text) {
  if (trimmed(text).empty()) {
    return fmt::format("the {} is empty", what);
  }
  return is_spreadsheet_error(text) ? fmt::format("the {} is the spreadsheet error {}", what, trimmed(text)) : "";
}

ChatRecord read_exchange(const JsonView& record, const ChatSchema& schema, bool reads_prompts) {
  std::string prompt = field_text(record, schema.prompt);
  const std::string input = field_text(record, schema.input), response = field_text(record, schema.response);
  if (!trimmed(input).empty()) {
    prompt += (prompt.empty() ? "" : "\n\n") + input;
  }
  for (const std::string& defect : {reads_prompts ? "" : cell_defect("response", response), cell_defect("prompt", prompt)}) {
    if (!defect.empty()) {
      return {.defect = defect};
    }
  }
  ChatRecord chat;
  check_input(input, chat.warnings);
  if (!field_text(record, schema.history).empty()) {
    append_history(record[schema.history], chat.messages);
  }
  const std::size_t history = chat.messages.size();
  append_turn(record[schema.prompt], "user", prompt, chat.messages);
  for (jinja::Value& message : std::span(chat.messages).subspan(history)) {
    message = with_field(message, "weight", 0);  // responses inside a prompt are context
  }
  if (!reads_prompts) {
    append_turn(record[schema.response], "assistant", response, chat.messages);
  } else if (is_assistant(chat.messages.back())) {
    return {.defect = "the prompt ends with an assistant message, and prefilled responses are not supported"};
  }
  return chat;
}

// The answer column wins over a response that the messages end with.
void append_reference(const JsonView& record, const ChatSchema& schema, std::vector<jinja::Value>& messages) {
  const std::string reference = field_text(record, schema.response);
  if (!messages.empty() && is_assistant(messages.back())) {
    if (reference.empty()) {
      return;
    }
    messages.pop_back();
  }
  if (has_key_text(reference, "role")) {
    append_turn(record[schema.response], "assistant", reference, messages);
  } else {
    messages.push_back(make_message("assistant", reference));
  }
}

}  // namespace

bool ChatSchema::uses(std::string_view field) const {
  const std::array fields = {messages, prompt, input, response, history, system, tools};
  return std::ranges::find(fields, field) != fields.end();
}

ChatRecordReader::ChatRecordReader(const std::vector<std::string>& column_map, bool reads_prompts)
    : columns_(column_map, kMappableChatFields), reads_prompts_(reads_prompts) {}

std::string_view ChatRecordReader::mapped_field(const JsonView& record, std::span<const std::string_view> names) const {
  for (const auto& [name, column] : columns_.entries()) {
    if (std::ranges::find(names, name) == names.end()) {
      continue;
    }
    if (const auto field = match_field(record, column)) {
      return *field;
    }
    (void)columns_.require(record, name);  // throws, with advice
  }
  return {};
}

std::optional<ChatSchema> ChatRecordReader::find_schema(const JsonView& record) const {
  ChatSchema schema{.messages = mapped_field(record, kMessagesNames),
                    .prompt = mapped_field(record, kMappedPromptNames),
                    .response = mapped_field(record, kResponseNames)};
  const auto claim = [&](std::string_view& field, std::initializer_list<std::string_view> names) {
    claim_field(record, schema, field, names);
  };
  claim(schema.system, {columns_.column_of("system")});
  claim(schema.tools, {columns_.column_of("tools")});
  for (const std::string_view name : kMessagesNames) {
    if (schema.messages.empty() && schema.prompt.empty() && (schema.response.empty() || reads_prompts_) &&
        columns_.find(record, name)) {
      claim(schema.messages, {name});
    }
  }
  if (reads_prompts_) {
    claim(schema.response, {"answer"});  // before "solution", which holds the reasoning too
    claim_field(record, schema, schema.response, kResponseNames);
  }
  if (!schema.messages.empty()) {
    return ChatSchema{.messages = schema.messages,
                      .response = reads_prompts_ ? schema.response : "",
                      .system = schema.system,
                      .tools = schema.tools};
  }
  if (columns_.column_of("input") != "input") {
    claim(schema.input, {columns_.column_of("input")});
  }
  claim_field(record, schema, schema.prompt, kPromptNames);
  claim_field(record, schema, schema.response, kResponseNames);
  if (schema.prompt.empty() || (schema.response.empty() && !reads_prompts_)) {
    return std::nullopt;
  }
  claim(schema.input, {"input", "context"});
  claim(schema.history, {columns_.column_of("history")});
  claim(schema.system, {"system_prompt"});
  if (record[schema.prompt].is_array()) {
    schema.input = {};
  }
  return schema;
}

ChatSchema ChatRecordReader::require_schema(const JsonView& record) const {
  if (const auto schema = find_schema(record)) {
    return *schema;
  }
  fail_usage("{}: found neither \"messages\" nor a prompt and a response among the fields {}{}", record.file(),
             list_fields(record), column_map_advice(record));
}

ChatRecord ChatRecordReader::read(const JsonView& record) const {
  const ChatSchema schema = require_schema(record);
  JsonParser parser;
  ChatRecord chat = schema.messages.empty() ? read_exchange(record, schema, reads_prompts_)
                                            : ChatRecord{.messages = read_messages(parsed_cell(record[schema.messages], parser))};
  if (!chat.defect.empty()) {
    return chat;
  }
  if (reads_prompts_) {
    append_reference(record, schema, chat.messages);
  }
  if (const std::string_view system = schema.system.empty() ? "" : record.string(schema.system, ""); !system.empty()) {
    chat.messages.insert(chat.messages.begin(), make_message("system", system));
  }
  if (!schema.tools.empty() && record.has(schema.tools)) {
    chat.tools = read_tools(record[schema.tools]);
  }
  for (const auto& [name, value] : record.fields()) {
    if (!schema.uses(name) && !value.is_null()) {
      chat.unused_fields.emplace_back(name);
    }
  }
  return chat;
}

std::string describe_schema(const ChatSchema& schema) {
  if (!schema.messages.empty()) {
    const bool is_sharegpt = canonical_field_name(schema.messages) == "conversations";
    return fmt::format("{} (field {:?})", is_sharegpt ? "ShareGPT" : "OpenAI messages", schema.messages);
  }
  const std::string prompt = canonical_field_name(schema.prompt);
  const char* name = prompt == "instruction" ? "Alpaca" : prompt == "question" ? "question/answer" : "prompt/completion";
  return fmt::format("{} (prompt: {:?}{}, response: {:?})", name, schema.prompt,
                     schema.input.empty() ? "" : fmt::format(" + {:?}", schema.input), schema.response);
}

}  // namespace rhea
