#include "rhea/eval/hosted/example_chats.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/error.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_example.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/tasks/chat_documents.h"
#include "rhea/eval/tasks/logged_schemas.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>

namespace rhea {
namespace {

using ChatOfRecord = std::function<AskedChat(const JsonView& record)>;

ChatOfRecord table_reader(const DatasetConfig& dataset) {
  const TableSpec table = table_spec_of(dataset);
  return [names = table.inputs, columns = with_file_columns(table, dataset).inputs](const JsonView& record) {
    return AskedChat{.messages = {make_message("user", table_prompt(names, table_cells(record, columns)))}};
  };
}

AskedChat whole_chat(const JsonView& record, const DatasetConfig& dataset) {
  ChatRecord chat = read_chat_record(record, dataset);
  return {.messages = std::move(chat.messages), .tools = chat.tools, .json_schema = logged_schema(record)};
}

// Counts from the end, because a long chat may have lost its first exchanges.
std::int64_t count_later_responses(const Example& example, const Corpora& corpora) {
  const auto is_later = [&](const ChatResponse& response) { return response.begin > example.scored.at(0).score_from; };
  for (const auto& corpus : corpora) {
    if (example.index < corpus->num_documents() && document_hash(*corpus, example.index) == example.document_hash) {
      return std::ranges::count_if(responses_of_chat({.corpus = corpus, .number = example.index}), is_later);
    }
  }
  return 0;
}

void drop_last_responses(std::vector<jinja::Value>& messages, std::int64_t count) {
  for (std::int64_t i = std::ssize(messages) - 1; i >= 0 && count > 0; --i) {
    if (is_assistant(messages[i]) && !is_masked(messages[i])) {
      messages.resize(i);
      --count;
    }
  }
}

void add_prompt_settings(const DatasetConfig& dataset, AskedChat& chat) {
  if (!dataset.system_prompt.empty() && !chat.messages.empty() && string_field(chat.messages.front(), "role") != "system") {
    chat.messages.insert(chat.messages.begin(), make_message("system", dataset.system_prompt));
  }
  if (chat.tools.is_none()) {
    chat.tools = read_default_tools(dataset.tools, "dataset.tools");
  }
}

std::vector<AskedChat> chats_of_records(const Task& task, const TaskOrigin& origin, const Tokenizer& tokenizer) {
  const DatasetConfig dataset = resolve_format(origin.dataset);
  ChatOfRecord read = [&dataset](const JsonView& record) { return whole_chat(record, dataset); };
  if (is_table(origin.dataset)) {
    read = table_reader(origin.dataset);
  }
  std::vector<AskedChat> chats;
  JsonParser parser;
  for (SourceRecord& record : require_records(task, origin.dataset, tokenizer, origin.corpora)) {
    if (record.json.empty()) {
      fail("{}: cannot find the record of example {}. Has the file changed?", task.dataset, chats.size() + 1);
    }
    const Example example = task.example(std::ssize(chats), kUnlimitedContext);
    AskedChat& chat = chats.emplace_back(read(parser.parse(task.dataset, record.json)));
    chat.index = std::ssize(chats) - 1;
    const std::int64_t later = count_later_responses(example, origin.corpora);
    drop_last_responses(chat.messages, 1 + later);
    if (later > 0) {
      chat.json_schema.clear();  // the request has asked only for the last response
    }
    add_prompt_settings(dataset, chat);
  }
  return chats;
}

std::vector<AskedChat> chats_of_texts(const Task& task, const Tokenizer& tokenizer) {
  std::vector<AskedChat> chats;
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, kUnlimitedContext);
    const std::string text = tokenizer.decode(example.prompt, /*skip_special_tokens=*/true);
    chats.push_back({.index = i, .messages = {make_message("user", to_valid_text(text))}});
  }
  return chats;
}

}  // namespace

// In a mixture, dataset.column_map applies only to the paths that have its columns.
ChatRecord read_chat_record(const JsonView& record, const DatasetConfig& dataset) {
  const auto read = [&](const std::vector<std::string>& column_map) {
    return ChatRecordReader(column_map, /*reads_prompts=*/dataset.format == "prompt", read_options(dataset)).read(record);
  };
  try {
    return read(dataset.column_map);
  } catch (const Error&) {
    return read({});
  }
}

std::vector<AskedChat> chats_of_examples(const Task& task, const Tokenizer& tokenizer) {
  const TaskOrigin* origin = task.origin.get();
  const bool has_chats =
      has_responses(task) && origin != nullptr && !origin->corpora.empty() && uses_chat_template(resolve_format(origin->dataset));
  return has_chats ? chats_of_records(task, *origin, tokenizer) : chats_of_texts(task, tokenizer);
}

}  // namespace rhea
