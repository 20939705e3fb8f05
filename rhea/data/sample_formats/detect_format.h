// What can be learned about a dataset from its records, without a tokenizer.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/config/read_options.h"
#include "rhea/core/json_view.h"
#include "rhea/data/files/find_sources.h"

#include <functional>
#include <span>

namespace rhea {

// Does what visit_records() does, with RecordReader::stored().
void visit_stored_records(std::span<const SourceFile> files, const std::function<bool(const JsonView&)>& visit);

// Calls `visit` with each record, until it returns false. Files of text, and records with the weight 0, are skipped.
// Finds the header of each table by the names of these columns.
void visit_records(std::span<const SourceFile> files, const std::vector<std::string>& columns,
                   const std::function<bool(const JsonView&)>& visit, const ReadOptions& reading = {});

struct DetectedFormat {
  std::string name;         // "chat" or "text", a value of dataset.format
  std::string description;  // for the log
};

// Decides by the first record. Throws UsageError that proposes a column map if its fields match no schema.
DetectedFormat detect_format(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                             const ReadOptions& reading = {});

// Tells whether `format` renders reasoning for any of the records. Skips records that it rejects.
bool holds_reasoning(std::span<const SourceFile> files, const SampleFormat& format);

// Tells whether one path of several is plain text: text files, or records whose first has `text_field` and is not a chat. With
// `prefers_text`, that field decides alone.
bool holds_text(std::span<const SourceFile> files, const std::vector<std::string>& column_map, std::string_view text_field,
                bool prefers_text);

// A record whose response is a list of right answers. Its chat has the first of them.
struct AnswerList {
  std::int64_t record = 0;  // counted from 0
  std::string question;     // the last user message
  std::string first_answer;
  std::string json;  // of the list
};

std::vector<AnswerList> read_answer_lists(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                                          const ReadOptions& reading);

// Throws UsageError if the records are not pairs, but single responses that are marked as good or bad.
void reject_unpaired_preferences(std::span<const SourceFile> files, const std::vector<std::string>& column_map);

// Tells whether the first record has a chosen and a rejected response.
bool has_preference_fields(std::span<const SourceFile> files, const std::vector<std::string>& column_map);

struct ChatRecord;
using TextOfChat = std::function<std::string(const ChatRecord&)>;
std::string system_prompt_of_chat(const ChatRecord& chat);

// Returns the text that every chat or pair in this dataset.format has, unless it is empty. Stops at the first that differs.
std::optional<std::string> find_common_text(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                                            std::string_view format, const TextOfChat& text_of, const ReadOptions& reading = {});

// Calls `visit` with each chat, or the chosen one of each pair, until it returns false.
void visit_chats(std::span<const SourceFile> files, const std::vector<std::string>& column_map, std::string_view format,
                 const ReadOptions& reading, const std::function<bool(const ChatRecord&)>& visit);

}  // namespace rhea
