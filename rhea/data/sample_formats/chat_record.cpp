#include "rhea/data/sample_formats/chat_record.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_examples.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/tables/csv_text.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/gemini_record.h"
#include "rhea/data/sample_formats/logs/batch_files.h"
#include "rhea/data/sample_formats/logs/logged_call.h"
#include "rhea/data/sample_formats/logs/logged_messages.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/logs/logged_request.h"
#include "rhea/data/sample_formats/pair_record.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/values/list_values.h"
#include "rhea/data/sample_formats/values/tool_datasets.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/table_example.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

const std::vector<std::string> kMappableChatFields = {"mark",        "reasoning", "messages", "conversations", "system",
                                                      "tools",       "prompt",    "response", "input",         "history",
                                                      "instruction", "output",    "question", "answer",        "completion"};
constexpr std::string_view kMappedPromptNames[] = {"prompt", "instruction", "question"};

bool maps(const ColumnMap& columns, std::string_view name) {
  return std::ranges::count(columns.entries(), name, &ColumnMap::Entry::first) > 0;
}

// Returns the record's spelling of a field, or a path into it as it is; empty if it has neither.
std::string_view own_path(const JsonView& record, std::string_view path) {
  if (const auto field = path.empty() ? std::nullopt : match_field(record, path)) {
    return *field;
  }
  return path.find_first_of(".[") != std::string_view::npos && find_field(record, path) ? path : "";
}

// Sets an unset field of the schema to the first of `names` that the record has and the schema does not use yet.
void claim_field(const JsonView& record, const ChatSchema& schema, std::string_view& field,
                 std::span<const std::string_view> names) {
  for (const std::string_view name : names) {
    if (!field.empty()) {
      return;
    }
    if (const std::string_view found = own_path(record, name); !found.empty() && !schema.uses(found)) {
      field = found;
    }
  }
}

// Preference datasets hold either a whole chat or only its response in "chosen", so messages=chosen serves for both.
bool is_plain_response(const JsonView& record, std::string_view path) {
  const auto value = canonical_field_name(path) == "chosen" ? find_field(record, path) : std::nullopt;
  return value && value->is_string() && !has_key_text(std::string(value->string()), "role") &&
         !has_key_text(std::string(value->string()), "from");
}

// Returns the setting with which the list in `field` is one value. Reuses the map's name for that field, if it has one.
std::string whole_list_setting(const ColumnMap& columns, std::span<const std::string_view> names, std::string name,
                               std::string_view field) {
  for (const auto& entry : columns.entries()) {
    if (is_one_of_fields(entry.first, names)) {
      name = entry.first;
    }
  }
  return columns.setting_with({{name, fmt::format("{}{}", field, kWholeList)}});
}

// Of several right answers, the first is trained on.
std::string response_cell(const JsonView& record, const ChatSchema& schema, const ColumnMap& columns) {
  const std::string_view field = schema.response;
  const auto value = find_field(record, field);
  if (field == "response" && has_predicted_response(record)) {
    return with_formula(field_text(record, field));
  }
  if (!value || !value->is_array() || is_list_response(record, field)) {
    return field_text(record, field);
  }
  const std::vector<JsonView> items = value->items();
  if (std::ranges::all_of(items, &JsonView::is_string)) {
    return items.empty() ? "" : std::string(items.front().string());
  }
  if (std::ranges::none_of(items, &JsonView::is_object)) {
    value->refuse(
        R"(a list of alternative responses must hold only strings, as in ["8", "eight"]. If the whole list is the response, add {})",
        whole_list_setting(columns, kResponseNames, "response", field));
  }
  return field_text(record, field);
}

// After messages, a list of content parts is no task's answer.
ChatRecord reply_of_record(const JsonView& record, const ChatSchema& schema) {
  const auto field = find_field(record, schema.response);
  if (!field || schema.response.ends_with(kWholeList)) {
    return {};
  }
  const bool is_no_data = field->is_array() && !is_list_response(record, schema.response);
  return read_logged_reply(*field, /*may_be_parts=*/is_no_data || schema.has_request || !schema.messages.empty());
}

void append_prompt(const JsonView& record, const ChatSchema& schema, const ColumnMap& columns, const std::string& text,
                   std::vector<jinja::Value>& messages) {
  const JsonView field = field_at(record, schema.prompt);
  if (is_list_prompt(record, schema.prompt)) {
    messages.push_back(make_message("user", text));
  } else if (text_list(field).empty()) {
    append_turn(field, "user", text, messages);
  } else {
    field.refuse("expected a text or messages, not a list of texts. If the whole list is the prompt, add {}",
                 whole_list_setting(columns, kMappedPromptNames, "prompt", schema.prompt));
  }
}

// Sets the chat's defect if the response is not to be trained on.
void append_response(const JsonView& record, const ChatSchema& schema, const std::string& text, ChatRecord& chat) {
  const JsonView field = field_at(record, schema.response);
  const ChatRecord logged = reply_of_record(record, schema);
  if (!logged.defect.empty()) {
    chat = logged;
  } else if (!logged.messages.empty()) {
    chat.messages.insert(chat.messages.end(), logged.messages.begin(), logged.messages.end());
    chat.origin.has_reply = true;
  } else if (text_list(field).empty() && !is_list_response(record, schema.response)) {
    append_turn(field, "assistant", text, chat.messages);
  } else {
    chat.messages.push_back(make_message("assistant", text));
  }
}

// A call that ended normally may have an error as its answer.
void append_logged_response(const JsonView& record, const ChatSchema& schema, const std::string& text, ChatRecord& chat) {
  if (std::string defect = response_defect(text); !defect.empty()) {
    chat = {.defect = std::move(defect)};
    return;
  }
  append_response(record, schema, text, chat);
  if (is_error_envelope(field_at(record, schema.response)) && !has_predicted_response(record) &&
      stated_ending(record) != ReplyEnding::kNormal) {
    chat = {.defect = "the logged response is an error"};
  }
}

// Messages that end without a response may have it in a field of its own, which the schema then names. A field such as "answer"
// is more often a reference for the whole trace.
void append_separate_response(const JsonView& record, const ColumnMap& columns, ChatSchema& schema, ChatRecord& chat) {
  claim_field(record, schema, schema.response, std::to_array<std::string_view>({columns.column_of("response"), "completion"}));
  if (schema.response.empty()) {
    schema.response = find_reply_to_messages(record, schema.messages);
  }
  if (field_text(record, schema.response).empty()) {
    schema.response = {};
    if (names_member(record, {"response", "completion"}) || reports_api_error(record)) {
      chat = {.defect = "the logged call has no response"};
    }
    return;
  }
  mask_messages(chat.messages);
  append_logged_response(record, schema, response_cell(record, schema, columns), chat);
}

ChatRecord read_exchange(const JsonView& record, const ChatSchema& schema, const ColumnMap& columns, bool reads_prompts) {
  ChatRecord chat;
  const std::string input = without_missing_value(field_text(record, schema.input));
  const std::string prompt = with_text_or_picture(field_text(record, schema.prompt), input);
  const std::string response = reads_prompts ? "" : response_cell(record, schema, columns);
  if (!reads_prompts && response.empty() && field_text(record, schema.response) == "[]") {
    return {.defect = "the response is empty. To train on [], add " +
                      whole_list_setting(columns, kResponseNames, "response", schema.response)};
  }
  for (const std::string& defect : {reads_prompts ? "" : response_defect(response), cell_defect("prompt", prompt)}) {
    if (!defect.empty()) {
      return {.defect = defect};
    }
  }
  check_media_names(record, schema);
  if (!field_text(record, schema.history).empty()) {
    append_history(field_at(record, schema.history), chat.messages);
  }
  const std::size_t history = chat.messages.size();
  const std::vector<jinja::Value> turns = transcript_turns(prompt);
  chat.messages.insert(chat.messages.end(), turns.begin(), turns.end());
  if (turns.empty()) {
    append_prompt(record, schema, columns, prompt, chat.messages);
  }
  mask_messages(std::span(chat.messages).subspan(history));  // responses inside a prompt are context
  if (!reads_prompts) {
    append_response(record, schema, turns.empty() ? response : std::string(trimmed(response)), chat);
  } else if (is_assistant(chat.messages.back())) {
    return {.defect = "the prompt ends with an assistant message, and prefilled responses are not supported"};
  }
  return chat;
}

// Some logs keep only the text of a reply.
void append_logged_text(const JsonView& record, const ChatSchema& schema, const ColumnMap& columns, ChatRecord& chat) {
  const std::string text = response_cell(record, schema, columns);
  append_logged_response(record, schema, text, chat);
  if (!chat.defect.empty()) {
    return;
  }
  if (is_broken_structure(text) && stated_ending(record) != ReplyEnding::kNormal) {
    chat = {.defect = "the logged response is JSON that is cut short"};
  } else if (field_at(record, schema.response).is_object() && columns.entries().empty() && !has_predicted_response(record)) {
    chat = {.defect =
                fmt::format("the logged response is an object, but no reply that Rhea knows. To train on it as JSON, add {}, "
                            "or name the path to its text there",
                            columns.setting_with({{"response", std::string(schema.response)}}))};
  }
}

ChatRecord read_call(const JsonView& record, const ChatSchema& schema, const ColumnMap& columns, bool reads_prompts) {
  if (schema.prompt.empty()) {
    return {.defect = kHalfOfBatch};
  }
  ChatRecord chat = LoggedRequest(field_at(record, schema.prompt)).read();
  chat.origin.has_request = true;
  mask_messages(chat.messages);
  if (reads_prompts || !chat.defect.empty()) {
    return chat;
  }
  if (schema.response.empty()) {
    return {.defect = is_batch_request(record) ? kHalfOfBatch
                                               : "the logged call has no response. If a field holds it, add " +
                                                     columns.setting_with({{"response", "COLUMN"}})};
  }
  ChatRecord reply = reply_of_record(record, schema);
  if (!reply.defect.empty()) {
    return reply;
  }
  chat.origin.has_reply = !reply.messages.empty();
  chat.messages.insert(chat.messages.end(), reply.messages.begin(), reply.messages.end());
  if (!chat.origin.has_reply) {
    append_logged_text(record, schema, columns, chat);
  }
  return chat;
}

// The answer column wins over a response that the messages end with. Returns the number of the reference's messages.
std::size_t append_reference(const JsonView& record, const ChatSchema& schema, ChatRecord& chat) {
  std::vector<jinja::Value>& messages = chat.messages;
  std::string reference = field_text(record, schema.response);
  if (is_spreadsheet_error(reference)) {
    reference.clear();
  }
  if (!messages.empty() && is_assistant(messages.back())) {
    if (reference.empty()) {
      return 1;
    }
    messages.pop_back();
  }
  const std::size_t prompt_messages = messages.size();
  const ChatRecord logged = reply_of_record(record, schema);
  chat.origin.has_reply = !logged.messages.empty();
  if (!logged.messages.empty()) {
    messages.insert(messages.end(), logged.messages.begin(), logged.messages.end());
  } else if (!logged.defect.empty()) {
    messages.push_back(make_message("assistant", ""));  // it is no reference
  } else if (has_key_text(reference, "role") && !is_list_response(record, schema.response)) {
    append_turn(field_at(record, schema.response), "assistant", reference, messages);
  } else {
    messages.push_back(make_message("assistant", reference));
  }
  return messages.size() - prompt_messages;
}

std::vector<std::string> fields_outside(const JsonView& record, const ChatSchema& schema) {
  std::set<std::string_view> roots;
  for (const std::string_view path :
       {schema.messages, schema.prompt, schema.input, schema.response, schema.history, schema.system, schema.tools}) {
    if (path.find_first_of(".[") != std::string_view::npos) {
      roots.insert(root_field(record, path));
    }
  }
  std::vector<std::string> names;
  for (const auto& [name, value] : record.fields()) {
    if (!schema.uses(name) && !roots.contains(name) && !value.is_null()) {
      names.emplace_back(name);
    }
  }
  return names;
}

// OpenAI's former API and BFCL call tools functions.
void claim_tools(const JsonView& record, const ColumnMap& columns, ChatSchema& schema) {
  if (!field_text(record, "predicted_tools").empty() && !begins_as_structure(field_text(record, "tools"))) {
    schema.tools = columns.column_of("tools") == "tools" ? "predicted_tools" : "";  // the model's own, with which it drafted
  }
  const auto own = columns.column_of("tools") == "tools" ? find_field(record, "tools") : std::nullopt;
  if (!own || !own->is_string() || own->string().empty() || begins_as_structure(own->string())) {  // not "hammer, saw"
    claim_field(record, schema, schema.tools, std::array{columns.column_of("tools")});
  }
  if (columns.column_of("tools") != "tools") {
    return;
  }
  for (const std::string_view name : {"functions", "function"}) {
    if (record.has(name) && holds_functions(record[name])) {
      claim_field(record, schema, schema.tools, std::array{name});
    }
  }
}

// A column "history" may also be prose, such as a patient's.
bool has_prose_history(const JsonView& record) {
  const auto history = find_field(record, "history");
  const std::string_view text = history && history->is_string() ? trimmed(history->string()) : "";
  return !text.empty() && !text.starts_with('[');
}

// `rhea predict` leaves a chat's earlier answer in its messages, beside the new one.
void replace_response(const JsonView& record, const ColumnMap& columns, std::string_view field, ChatSchema& schema,
                      ChatRecord& chat) {
  if (field_text(record, field).empty()) {
    chat = {.defect = "the response is empty"};
    return;
  }
  if (is_assistant(chat.messages.back())) {
    chat.messages.pop_back();
  }
  schema.response = field;
  append_separate_response(record, columns, schema, chat);
}

void warn_of_replaced_answer(const JsonView& record, const ChatSchema& schema, ChatRecord& chat) {
  const auto is_other_answer = [&](std::string_view name) {
    return name != "response" && !schema.uses(name) && !field_text(record, name).empty();
  };
  const bool ends_with_answer = !schema.messages.empty() && !chat.messages.empty() && is_assistant(chat.messages.back());
  if (ends_with_answer || std::ranges::any_of(kResponseNames, is_other_answer)) {
    chat.warnings.emplace(
        "the column \"response\", which rhea predict has added, replaces the record's earlier answer. "
        "To use that answer, name the file that was predicted");
  }
}

bool is_glaive_schema(const JsonView& record, const ChatSchema& schema) {
  return schema.messages == "chat" && is_glaive_record(record);
}

// Without a response, a request may also be the prompt of a pair, or a whole chat in a wrapper.
bool is_other_than_call(const JsonView& record, const ChatSchema& schema) {
  return schema.response.empty() &&
         (find_pair_fields(record, pair_columns({})) ||
          field_text(record, fmt::format("{}.messages.-1.role", schema.prompt)) == "assistant") &&
         !is_batch_request(record);
}

// A path has chosen a part of this field, so the whole is not read as well.
bool is_taken_apart(const JsonView& record, const ChatSchema& schema, std::string_view name) {
  const auto field = match_field(record, name);
  return field && std::ranges::any_of(std::array{schema.prompt, schema.response, schema.system, schema.tools},
                                      [&](std::string_view path) { return !path.empty() && root_field(record, path) == *field; });
}

bool ends_with_empty_response(const std::vector<jinja::Value>& messages) {
  const auto last = std::find_if(messages.rbegin(), messages.rend(), is_assistant);
  return last != messages.rend() && is_empty_response(*last);
}

// An empty turn before the last response is only context.
void mask_empty_responses(std::vector<jinja::Value>& messages) {
  for (jinja::Value& message : messages) {
    if (is_empty_response(message)) {
      message = with_field(message, "weight", 0);
    }
  }
}

bool has_null_content(const JsonView& message) {
  const std::string role = scalar_member(message, {"role", "from"});
  return !role.empty() && canonical_role(role) != "assistant" && names_member(message, {"content", "value"}) &&
         !find_member(message, {"content", "value", "parts", "tool_calls"});
}

// One malformed call does not stop a log, nor one null message a file of chats.
ChatRecord read_messages_of(const JsonView& record, const ChatSchema& schema, const ColumnMap& columns, bool reads_prompts) {
  try {
    if (schema.has_request) {
      return read_call(record, schema, columns, reads_prompts);
    }
    if (schema.messages.empty()) {
      return read_exchange(record, schema, columns, reads_prompts);
    }
    return is_glaive_schema(record, schema) ? read_glaive_record(record)
                                            : ChatRecord{.messages = read_conversation(field_at(record, schema.messages))};
  } catch (const Error&) {
    if (!schema.has_request && find_reply_field(record, schema.messages).empty()) {
      const auto messages = schema.messages.empty() ? std::nullopt : find_field(record, schema.messages);
      if (messages && messages->is_array() && std::ranges::any_of(messages->items(), has_null_content)) {
        return {.defect = "the text of a message is null"};
      }
      throw;
    }
    return {.defect = kUnreadableCall};
  }
}

// Returns the column that holds the reasoning of the response; empty if there is none.
std::string reasoning_column(const JsonView& record, const ChatSchema& schema, const ColumnMap& columns) {
  if (maps(columns, "reasoning")) {
    return std::string(own_path(record, columns.column_of("reasoning")));
  }
  const auto has = [&record](std::string_view name) { return match_field(record, name).has_value(); };
  const auto* const usual = std::ranges::find_if(kReasoningKeys, has);
  const bool is_own =
      usual != kReasoningKeys.end() && columns.entries().empty() && !schema.response.empty() && !schema.has_request;
  std::string column =
      is_own ? std::string(match_field(record, *usual).value_or("")) : reasoning_column_of(record, schema.response);
  if (column.empty() && !schema.response.empty() && !field_text(record, "prediction_reasoning").empty() &&
      reasoning_column_of(record, "response").empty()) {
    fail_usage("{}: \"prediction_reasoning\" may belong to {:?} or not. To train on it, add {}. Otherwise remove that column",
               record.file(), schema.response, columns.setting_with({{"reasoning", "prediction_reasoning"}}));
  }
  return column;
}

void prepend_system_prompt(const JsonView& record, ChatSchema& schema, ChatRecord& chat) {
  if (schema.has_request && string_field(chat.messages.front(), "role") == "system") {
    schema.system = {};
  }
  if (const std::string system = system_text(record, schema.system); !system.empty() && !is_glaive_schema(record, schema)) {
    chat.messages.insert(chat.messages.begin(), make_message("system", system));
  }
}

}  // namespace

std::string settings_for_list(const std::vector<std::string>& column_map, std::string_view field) {
  std::vector<std::string> others = column_map;
  std::erase_if(others,
                [](const std::string& entry) { return is_one_of_fields(entry.substr(0, entry.find('=')), kResponseNames); });
  const ColumnMap columns(others);
  return fmt::format("If the whole list is the response, add {}. If each item alone is a right answer, add {}",
                     columns.setting_with({{"response", fmt::format("{}{}", field, kWholeList)}}),
                     columns.setting_with({{"answer", std::string(field)}}));
}

bool ChatSchema::uses(std::string_view field) const {
  const std::array fields = {messages, prompt, input, response, history, system, tools};
  return std::ranges::find(fields, field) != fields.end();
}

ChatRecordReader::ChatRecordReader(const std::vector<std::string>& column_map, bool reads_prompts, const ReadOptions& rules)
    : columns_(column_map, kMappableChatFields), reads_prompts_(reads_prompts), rules_(rules) {}

std::string_view ChatRecordReader::mapped_field(const JsonView& record, std::span<const std::string_view> names) const {
  for (const auto& [name, column] : columns_.entries()) {
    if (std::ranges::find(names, name) == names.end()) {
      continue;
    }
    if (const std::string_view field = own_path(record, column); !field.empty()) {
      return field;
    }
    (void)columns_.require(record, name);  // throws, with advice
  }
  return {};
}

ChatSchema ChatRecordReader::messages_schema(const JsonView& record, const ChatSchema& found) const {
  ChatSchema schema{.messages = found.messages,
                    .response = reads_prompts_ ? found.response : "",
                    .system = found.system,
                    .tools = found.tools,
                    .rules = rules_};
  if (is_gemini_chat(field_at(record, schema.messages))) {
    claim_field(record, schema, schema.system, kGeminiSystemNames);
  }
  return schema;
}

std::optional<ChatSchema> ChatRecordReader::find_schema(const JsonView& record) const {
  ChatSchema schema{.messages = mapped_field(record, kMessagesNames),
                    .prompt = mapped_field(record, kMappedPromptNames),
                    .response = mapped_field(record, kResponseNames),
                    .rules = rules_};
  if (schema.response.empty() && is_plain_response(record, schema.messages)) {
    std::swap(schema.response, schema.messages);
  }
  const auto claim = [&](std::string_view& field, std::initializer_list<std::string_view> names) {
    claim_field(record, schema, field, names);
  };
  claim(schema.system, {columns_.column_of("system")});
  claim_tools(record, columns_, schema);
  for (const std::string_view name : kMessagesNames) {
    const bool may_have_response = schema.response.empty() || reads_prompts_ || !has_prompt_field(record);
    if (schema.messages.empty() && schema.prompt.empty() && may_have_response && columns_.find(record, name)) {
      claim(schema.messages, {name});
    }
  }
  if (!reads_prompts_ && has_predicted_response(record)) {
    claim(schema.response, {"response"});
  }
  if (reads_prompts_) {
    claim(schema.response, {"answer"});  // before "solution", which holds the reasoning too
    claim_field(record, schema, schema.response, kResponseNames);
  }
  if (!schema.messages.empty()) {
    return messages_schema(record, schema);
  }
  if (columns_.column_of("input") != "input") {
    claim(schema.input, {columns_.column_of("input")});
  }
  claim(schema.response, {reply_beside_output(record)});
  claim_field(record, schema, schema.response, kResponseNames);
  find_logged_call(record, schema);
  if (schema.has_request) {
    if (!maps(columns_, "system") && field_text(record, fmt::format("{}.role", schema.prompt)).empty()) {
      schema.system = {};  // unlike a bare message, a request has all that the model saw
    }
    return !reads_prompts_ && is_other_than_call(record, schema) ? std::nullopt : std::optional(schema);
  }
  claim_field(record, schema, schema.prompt, kPromptNames);
  if (has_predicted_response(record) && record.names().size() == 3) {
    claim_field(record, schema, schema.prompt, std::span<const std::string_view>(record.names()).first(1));  // the only input
  }
  if (!schema.tools.empty() && !reads_prompts_) {
    claim(schema.response, {"answers"});  // xLAM
  }
  if (schema.prompt.empty() && is_glaive_record(record)) {
    return ChatSchema{.messages = "chat", .system = "system"};
  }
  if (schema.prompt.empty() || (schema.response.empty() && !reads_prompts_)) {
    claim(schema.messages, {"contents"});
    const bool is_gemini = !schema.messages.empty() && is_gemini_chat(record[schema.messages]);
    return is_gemini ? std::optional(messages_schema(record, schema)) : std::nullopt;
  }
  for (const std::string_view name : kInputNames) {
    if (!columns_.column_of("input").empty() && !is_taken_apart(record, schema, name)) {
      claim(schema.input, {name});
    }
  }
  if (columns_.column_of("history") != "history" || !has_prose_history(record)) {
    claim(schema.history, {columns_.column_of("history")});
  }
  const bool seeks_system = !columns_.column_of("system").empty();
  if (seeks_system) {
    claim_field(record, schema, schema.system, std::span(kSystemNames).subspan(1));
  }
  if (seeks_system && schema.prompt == "input") {
    claim(schema.system, {"instructions"});  // OpenAI's Responses API
  }
  if (field_at(record, schema.prompt).is_array() && !is_list_prompt(record, schema.prompt)) {
    schema.input = {};
  }
  return schema;
}

bool ChatRecordReader::has_schema(const JsonView& record) const {
  try {
    return find_schema(record).has_value();
  } catch (const Error&) {
    return false;
  }
}

ChatSchema ChatRecordReader::require_schema(const JsonView& record) const {
  if (const auto schema = find_schema(record)) {
    return *schema;
  }
  const std::string advice = column_map_advice(record, columns_, /*offers_text=*/!reads_prompts_ && columns_.entries().empty());
  if (reads_prompts_ && advice.empty()) {
    (void)columns_.require(record, "prompt");  // throws, with advice
  }
  fail_usage("{}: found neither \"messages\" nor a prompt and a response among the fields {}{}", record.file(),
             list_fields(record), advice);
}

ChatRecord ChatRecordReader::read(const JsonView& record) const {
  ChatRecord chat = read_unchecked(record);
  if (!chat.defect.empty()) {
    return chat;
  }
  const bool is_predicted =
      has_predicted_response(record) || (!chat.messages.empty() && is_predicted_text(record, content_text(chat.messages.back())));
  if (rules_.reads_pictures) {
    place_pictures(record, rules_, chat);
  }
  chat.origin.has_named_columns = !columns_.entries().empty();
  std::string defect = rules_.checks_media ? media_defect(record, chat.unused_fields, chat.messages) : "";
  if (defect.empty() && !reads_prompts_ && !is_predicted) {
    defect = chat.origin.has_request || chat.origin.has_reply ? failed_call_defect(record) : "";
    defect = defect.empty() ? marked_defect(record, chat.unused_fields, columns_, chat.origin) : defect;
    defect = defect.empty() ? chat_defect(record, chat.unused_fields, chat.messages, chat.origin) : defect;
  }
  if (defect.empty() && !reads_prompts_) {
    defect = ends_with_empty_response(chat.messages) ? kEmptyResponse : "";
    mask_empty_responses(chat.messages);
  }
  return defect.empty() ? std::move(chat) : ChatRecord{.defect = std::move(defect)};
}

ChatRecord ChatRecordReader::read_unchecked(const JsonView& record) const {
  if (is_blank_record(record)) {
    return {.defect = "the row is empty"};
  }
  ChatSchema schema;
  try {
    schema = require_schema(record);
  } catch (const Error&) {
    if (reads_prompts_ || !(reports_api_error(record) || maps_response_into_error(record, columns_))) {
      throw;
    }
    return {.defect = "the logged call has failed"};  // its error stands in place of the response's field
  }
  ChatRecord chat = read_messages_of(record, schema, columns_, reads_prompts_);
  const bool lacks_response = !schema.messages.empty() && !chat.messages.empty() && !is_assistant(chat.messages.back());
  const bool reads_answers = !reads_prompts_;
  std::string_view mapped = reads_answers && !schema.messages.empty() ? mapped_field(record, kResponseNames) : "";
  if (reads_answers && is_cut_off_column(record, mapped.empty() ? schema.response : mapped)) {
    return {.defect = "its prediction_note says that the response was cut off"};
  }
  if (reads_answers && mapped.empty() && has_predicted_response(record)) {
    mapped = schema.messages.empty() ? "" : "response";
    warn_of_replaced_answer(record, schema, chat);
  }
  if (!mapped.empty() && !chat.messages.empty()) {
    replace_response(record, columns_, mapped, schema, chat);
  } else if (reads_answers && lacks_response) {
    append_separate_response(record, columns_, schema, chat);
  }
  if (!chat.defect.empty()) {
    return chat;
  }
  if (reads_answers) {
    reject_unplaced_draft(record, std::string(schema.response));
    if (std::string defect = enclosing_reply_defect(record, schema.response); !defect.empty()) {
      return {.defect = std::move(defect)};
    }
  } else {
    chat.reference_messages = append_reference(record, schema, chat);
  }
  prepend_system_prompt(record, schema, chat);
  schema.tools = schema.has_request && chat.tools.truth() ? "" : schema.tools;  // the model has seen those of the request
  if (const auto tools = find_field(record, schema.tools); tools && !tools->is_null()) {
    const bool is_gemini = !schema.messages.empty() && is_gemini_chat(field_at(record, schema.messages));
    chat.tools = is_gemini ? with_gemini_functions(read_tools_cell(*tools)) : read_tools_cell(*tools);
  }
  chat.tools = with_nested_functions(chat.tools);
  interpret_messages(chat.messages, record.file());
  const bool has_response_field = schema.messages.empty() || !schema.response.empty();
  convert_tool_conventions(chat,
                           /*may_list_calls=*/reads_answers && has_response_field && !schema.response.ends_with(kWholeList));
  if (field_text(record, schema.tools) == "[]") {
    chat.tools = jinja::Value::list({});  // which keeps the default tools out
  }
  chat.unused_fields = fields_outside(record, schema);
  std::erase_if(chat.unused_fields, is_template_field);
  std::ranges::move(template_variables_of(record), std::back_inserter(chat.variables));
  if (const std::string column = reads_answers ? reasoning_column(record, schema, columns_) : "";
      !column.empty() && std::erase(chat.unused_fields, column) > 0) {
    const std::string reasoning = with_formula(table_cell(record, column));
    chat.messages.back() =
        reasoning.empty() ? chat.messages.back() : with_field(chat.messages.back(), "reasoning_content", reasoning);
  }
  return chat;
}

}  // namespace rhea
