// Reads a conversation from a record in any of the supported schemas: OpenAI messages, ShareGPT, Gemini, Alpaca (with system and
// history), prompt/completion and question/answer.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/config/read_options.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/record_marks.h"

#include <set>

namespace rhea {

// The record's name or path for each field that is read; empty if it has none. Valid as long as the record and its reader.
struct ChatSchema {
  std::string_view messages = {}, prompt = {}, input = {}, response = {}, history = {}, system = {}, tools = {};
  ReadOptions rules = {};
  bool has_request = false;  // the prompt is a logged request. Its call may lack a response

  bool uses(std::string_view field) const;  // as a whole
};

struct ChatRecord {
  std::vector<jinja::Value> messages = {};
  jinja::Value tools = {};
  std::vector<std::string> unused_fields = {};
  std::string defect = {};  // why the record must be skipped; then there are no messages
  std::set<std::string> warnings = {};
  std::size_t reference_messages = 0;  // with reads_prompts: how many of the last messages are the reference answer
  ChatOrigin origin = {};
  TemplateVariables variables = {};
};

class ChatRecordReader {
 public:
  // Throws UsageError for a malformed dataset.column_map.
  // With reads_prompts, the last response is a reference answer: any JSON value, or missing, and then read as empty.
  explicit ChatRecordReader(const std::vector<std::string>& column_map, bool reads_prompts = false,
                            const ReadOptions& rules = {});

  bool reads_prompts() const { return reads_prompts_; }

  // Returns nothing if the record has neither messages nor a prompt and a response.
  std::optional<ChatSchema> find_schema(const JsonView& record) const;
  // Also returns false if the record lacks a column of the map.
  [[nodiscard]] bool has_schema(const JsonView& record) const;
  // Throws Error that proposes a column map instead.
  ChatSchema require_schema(const JsonView& record) const;

  // A record whose structure speaks against it gets a defect: see record_marks.h.
  ChatRecord read(const JsonView& record) const;

 private:
  [[nodiscard]] ChatRecord read_unchecked(const JsonView& record) const;
  std::string_view mapped_field(const JsonView& record, std::span<const std::string_view> names) const;

  [[nodiscard]] ChatSchema messages_schema(const JsonView& record, const ChatSchema& found) const;

  ColumnMap columns_;
  bool reads_prompts_;
  ReadOptions rules_;
};

// Returns two sentences with the column map for each meaning of a response that is a list of texts.
std::string settings_for_list(const std::vector<std::string>& column_map, std::string_view field);

// Returns "question/answer (prompt: "Question", response: "Answer")" or the like.
std::string describe_schema(const ChatSchema& schema);

}  // namespace rhea
