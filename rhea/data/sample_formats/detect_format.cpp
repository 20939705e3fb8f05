#include "rhea/data/sample_formats/detect_format.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/kept_columns.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/logs/batch_files.h"
#include "rhea/data/sample_formats/pair_record.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/sample_formats/values/list_values.h"
#include "rhea/hub/api_reply.h"

#include <algorithm>
#include <exception>
#include <functional>

#include <fmt/format.h>

namespace rhea {
namespace {

// Any other field beside "text" could be the label that the user wants the model to predict.
bool is_plain_text_record(const JsonView& record, std::string_view weight_column) {
  constexpr std::string_view kCorpusFields[] = {"text", "title", "source", "author", "language", "lang", "language_score"};
  const auto belongs_to_corpus = [&](std::string_view name) {
    return is_one_of_fields(name, kCorpusFields) || is_metadata_field(name) || name == match_field(record, weight_column);
  };
  return match_field(record, "text") && std::ranges::all_of(record.names(), belongs_to_corpus);
}

// Validation files need no weights.
bool is_left_out(const JsonView& record, const SourceFile& file) {
  const bool has_weight = !file.weight_column.empty() && record.is_object() && find_field(record, file.weight_column);
  return has_weight && record_weight(record, file.weight_column) == 0;
}

// Conversations saved as .txt would otherwise be trained on as raw JSON.
void reject_records_named_as_text(const SourceFile& file) {
  InputBuffer input(open_byte_stream(file.path));
  input.skip_byte_order_mark(file.path);
  const std::string_view beginning = input.skip_space() ? input.rest() : "";
  const std::string_view line = beginning.substr(0, beginning.find_first_of("\r\n"));
  const std::size_t separator = line.find_first_of(",;\t");
  const bool is_table =
      separator != std::string_view::npos &&
      is_chat_header(std::array{std::string(line.substr(0, separator)), std::string(line.substr(separator + 1))});
  if (is_table || (line.starts_with("{\"") && line.ends_with('}'))) {
    fail_usage("{}: this file seems to hold records. Rename it to {}, or add dataset.format=text to train on it verbatim",
               file.path.string(), is_table ? ".csv" : ".jsonl");
  }
  // Agents save their trajectories under endings of their own.
  const std::size_t key = beginning.find_first_not_of("[{ \t\r\n");
  const bool is_json = key != std::string::npos && beginning[key] == '"' && beginning.find('{') < key;
  if (is_json && has_key_text(std::string(beginning), "role") && has_key_text(std::string(beginning), "content")) {
    fail_usage("{}: this file seems to hold messages. Rename it to .json, or add dataset.format=text to train on it verbatim",
               file.path.string());
  }
}

bool renders_reasoning(const SampleFormat& format, const JsonView& record) {
  try {
    return std::ranges::any_of(format.read_samples(record).samples, &Sample::has_reasoning);
  } catch (const Error&) {
    return false;
  }
}

// Of a pair, the reader returns the chosen chat.
std::function<ChatRecord(const JsonView&)> chat_reader(const std::vector<std::string>& column_map, std::string_view format,
                                                       const ReadOptions& reading) {
  if (!format.starts_with("preference")) {
    return std::bind_front(&ChatRecordReader::read, ChatRecordReader(column_map, format == "prompt", reading));
  }
  return [columns = pair_columns(column_map), reading](const JsonView& record) {
    const PairRecord pair = read_pair(record, columns, reading);
    return ChatRecord{.messages = pair.chats[0], .tools = pair.tools};
  };
}

void reject_transcript(const JsonView& record) {
  const auto text = find_field(record, "text");
  for (const char* mark : {"### Assistant:", "### Response:", "<|im_start|>assistant", "[/INST]", "<|assistant|>"}) {
    if (text && text->is_string() && text->string().find(mark) != std::string_view::npos) {
      fail_usage(
          "{}: this text is a chat written out ({:?}). To train a chat model, give the columns prompt and response, or messages. "
          "To train on it as plain text, prompts included and without the chat template, add dataset.format=text",
          record.file(), mark);
    }
  }
}

void visit_each_record(std::span<const SourceFile> files, const std::vector<std::string>& columns, const ReadOptions& reading,
                       bool as_stored, const std::function<bool(const JsonView&)>& visit) {
  JsonParser parser;
  BatchJoin batches(files);
  for (const SourceFile& file : files) {
    if (!is_records(file.kind)) {
      continue;
    }
    const auto records = with_pictures(batches.joined(file, open_records(file, "", reading, {.names = columns})), reading);
    for (std::string json; records->next(json);) {
      if (as_stored) {
        json = records->stored(json);
      }
      const std::string place = records->place();
      const JsonView record = parser.parse(place, json);
      if (!is_left_out(record, file) && !visit(record)) {
        return;
      }
    }
  }
}

std::string_view layout_of_messages(std::string_view field) {
  const std::string name = canonical_field_name(field);
  if (name == "contents" || name == "conversations") {
    return name == "contents" ? "Gemini" : "ShareGPT";
  }
  return field == "chat" ? "conversations" : "OpenAI messages";
}

std::string_view layout_of_prompt(std::string_view field) {
  const std::string name = canonical_field_name(field);
  if (name == "instruction") {
    return "Alpaca";
  }
  return name == "question" ? "question/answer" : "prompt/completion";
}

}  // namespace

void visit_records(std::span<const SourceFile> files, const std::vector<std::string>& columns,
                   const std::function<bool(const JsonView&)>& visit, const ReadOptions& reading) {
  visit_each_record(files, columns, reading, /*as_stored=*/false, visit);
}

void visit_stored_records(std::span<const SourceFile> files, const std::function<bool(const JsonView&)>& visit) {
  visit_each_record(files, {}, ReadOptions(), /*as_stored=*/true, visit);
}

DetectedFormat detect_format(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                             const ReadOptions& reading) {
  if (!files.empty() && files.front().kind == SourceKind::kText) {
    reject_records_named_as_text(files.front());
  }
  const ChatRecordReader reader(column_map, /*reads_prompts=*/false, reading);
  DetectedFormat detected{"text", "plain text"};
  std::exception_ptr first_failure;  // a log may begin with failed calls, which lack the response's field
  visit_each_record(files, mapped_columns(column_map), reading, /*as_stored=*/false, [&](const JsonView& record) {
    if (is_blank_record(record)) {
      return true;
    }
    if (!column_map.empty() || !is_plain_text_record(record, files.front().weight_column)) {
      try {
        detected = {"chat", describe_schema(reader.require_schema(record)) + ", rendered with the chat template"};
      } catch (const Error&) {
        first_failure = first_failure ? first_failure : std::current_exception();
        return reports_api_error(record);
      }
      first_failure = nullptr;
      return false;
    }
    reject_transcript(record);
    if (record.names().size() > 1) {
      detected.description += fmt::format(" (of the fields {}, only \"text\" is used)", printable(list_fields(record)));
    }
    return false;
  });
  if (first_failure) {
    std::rethrow_exception(first_failure);
  }
  return detected;
}

bool holds_text(std::span<const SourceFile> files, const std::vector<std::string>& column_map, std::string_view text_field,
                bool prefers_text) {
  if (!is_records(files.front().kind)) {
    if (!prefers_text && files.front().kind == SourceKind::kText) {
      reject_records_named_as_text(files.front());
    }
    return true;
  }
  const ColumnMap columns(column_map);
  bool is_text = prefers_text;
  visit_records(files, mapped_columns(column_map), [&](const JsonView& record) {
    const auto is_there = [&](const auto& entry) { return find_field(record, entry.second).has_value(); };
    const bool is_mapped = !column_map.empty() && std::ranges::all_of(columns.entries(), is_there);
    is_text = find_field(record, text_field) && !is_mapped &&
              (prefers_text || is_plain_text_record(record, files.front().weight_column));
    return false;
  });
  return is_text;
}

std::vector<AnswerList> read_answer_lists(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                                          const ReadOptions& reading) {
  const ChatRecordReader reader(column_map, /*reads_prompts=*/false, reading);
  std::vector<AnswerList> lists;
  std::int64_t number = -1;
  visit_each_record(files, mapped_columns(column_map), reading, /*as_stored=*/false, [&](const JsonView& record) {
    ++number;
    if (reports_api_error(record) && !reader.read(record).defect.empty()) {
      return true;
    }
    const auto schema = reader.find_schema(record);
    if (!schema || schema->response.empty()) {
      return false;  // texts, or chats as messages
    }
    const auto response = find_field(record, schema->response);
    if (!response || text_list(*response).empty() || is_list_response(record, schema->response)) {
      return true;
    }
    const std::vector<jinja::Value> messages = reader.read(record).messages;
    if (messages.size() >= 2) {
      lists.push_back({.record = number,
                       .question = content_text(messages[messages.size() - 2]),
                       .first_answer = content_text(messages.back()),
                       .json = response->to_json()});
    }
    return true;
  });
  return lists;
}

void reject_unpaired_preferences(std::span<const SourceFile> files, const std::vector<std::string>& column_map) {
  const ColumnMap columns(column_map);
  std::int64_t marked = 0;
  std::int64_t bad = 0;
  std::string label_field;
  visit_stored_records(files, [&](const JsonView& record) {
    const auto label = find_pair_fields(record, columns) ? std::nullopt : preference_label(record);
    marked += label ? 1 : 0;
    bad += label == false ? 1 : 0;
    if (label) {
      label_field = preference_label_field(record);
    }
    return label.has_value();
  });
  if (marked > 0 && column_map.empty()) {
    fail_usage(
        "{}: these are unpaired preferences (KTO): single responses, {} of {} marked as bad. DPO needs a chosen and a rejected "
        "response in each record. To train on the good responses alone, run rhea finetune with dataset.weight_column={}",
        files.front().path.string(), bad, marked, label_field);
  }
}

// Only a record that names reasoning somewhere is rendered.
bool holds_reasoning(std::span<const SourceFile> files, const SampleFormat& format) {
  bool found = false;
  visit_records(files, format.named_columns(), [&](const JsonView& record) {
    const std::string json = lower_case(record.to_json());
    const auto occurs = [&json](std::string_view word) { return json.find(word) != std::string::npos; };
    found = (occurs("/think>") || occurs("reasoning") || occurs("\"thinking") || occurs("\"thought")) &&
            renders_reasoning(format, record);
    return !found;
  });
  return found;
}

bool has_preference_fields(std::span<const SourceFile> files, const std::vector<std::string>& column_map) {
  const ColumnMap columns(column_map);
  bool has_both = false;
  visit_records(files, mapped_columns(column_map), [&](const JsonView& record) {
    has_both = record.is_object() && find_pair_fields(record, columns);
    return false;
  });
  return has_both;
}

std::string system_prompt_of_chat(const ChatRecord& chat) {
  return string_field(chat.messages[0], "role") == "system" ? content_text(chat.messages[0]) : "";
}

std::optional<std::string> find_common_text(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                                            std::string_view format, const TextOfChat& text_of, const ReadOptions& reading) {
  std::optional<std::string> common;
  visit_chats(files, column_map, format, reading, [&](const ChatRecord& chat) {
    const std::string own = text_of(chat);
    common = !own.empty() && common.value_or(own) == own ? std::optional(own) : std::nullopt;
    return common.has_value();
  });
  return common;
}

void visit_chats(std::span<const SourceFile> files, const std::vector<std::string>& column_map, std::string_view format,
                 const ReadOptions& reading, const std::function<bool(const ChatRecord&)>& visit) {
  const auto read = chat_reader(column_map, format, reading);
  visit_each_record(files, mapped_columns(column_map), reading, /*as_stored=*/false, [&](const JsonView& record) {
    const ChatRecord chat = read(record);
    return chat.messages.empty() || visit(chat);
  });
}

std::string describe_schema(const ChatSchema& schema) {
  if (!schema.messages.empty()) {
    return fmt::format("{} (field {:?})", layout_of_messages(schema.messages), schema.messages);
  }
  return fmt::format("{} (prompt: {:?}{}, response: {:?})", layout_of_prompt(schema.prompt), schema.prompt,
                     schema.input.empty() ? "" : fmt::format(" + {:?}", schema.input), schema.response);
}

}  // namespace rhea
