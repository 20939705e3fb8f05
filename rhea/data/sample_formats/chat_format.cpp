// Whole chats: the messages of a row, rendered by the tokenizer's chat template.
#include "rhea/chat/chat_renderer.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/sample_format.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

void reject_unknown_roles(const JsonView& record, std::span<const jinja::Value> messages) {
  for (const jinja::Value& message : messages) {
    const std::string role(string_field(message, "role"));
    if (canonical_role(role).empty() && role != "ipython" && !is_masked(message)) {
      fail_usage(
          R"({}: a message has the role {:?}. If it is a response, call it "assistant". If it is context, add "weight": 0 to it)",
          record.file(), role);
    }
  }
}

bool is_structured_prompt(const jinja::Value& message) {
  return !is_assistant(message) && begins_as_structure(content_text(message));
}

// A plain prompt with a plain response is an example, and so is a whole chat.
Envelopes missing_envelopes(const JsonView& row, const ChatRecord& chat) {
  const bool has_messages = match_field(row, "messages").has_value();
  const bool is_call =
      chat.origin.has_request || (has_messages && (match_field(row, "response") || match_field(row, "completion")));
  const std::string response = content_text(chat.messages.back());
  return {.request = !chat.origin.has_request && !has_messages && std::ranges::any_of(chat.messages, is_structured_prompt),
          .reply = !chat.origin.has_reply && !response.empty() && (is_call || is_broken_structure(response))};
}

// Returns the messages of the chat that a piece holds in the template's form.
std::span<const jinja::Value> up_to_the_end_of(std::span<const jinja::Value> piece, std::span<const jinja::Value> chat) {
  const auto is_turn = [](const jinja::Value& message) {
    return !is_assistant(message) && string_field(message, "role") != "system";
  };
  std::ptrdiff_t turns = std::ranges::count_if(piece, is_turn);
  return {chat.begin(),
          std::ranges::find_if(chat, [&](const jinja::Value& message) { return is_turn(message) && turns-- == 0; })};
}

class ChatFormat : public SampleFormat {
 public:
  ChatFormat(const FormatOptions& options, ChatRenderer renderer, const ReadOptions& rules, const ChatLines& lines,
             const ChatLimit& limit)
      : SampleFormat(fmt::format("{}, columns {}, {}", options.name == "prompt" ? "prompts and references" : "chat",
                                 fmt::join(options.column_map, " "), renderer.describe() + lines.describe() + limit.describe())),
        columns_(mapped_columns(options.column_map)),
        follows_marks_(!ColumnMap(options.column_map).column_of("mark").empty()),
        reader_(options.column_map, /*reads_prompts=*/options.name == "prompt", rules),
        renderer_(std::move(renderer)),
        lines_(lines),
        limit_(limit) {}

  [[nodiscard]] RecordSamples read_samples(const JsonView& row) const override {
    ChatRecord chat = reader_.read(row);
    if (!chat.defect.empty()) {
      return skipped_record(chat.defect);
    }
    if (reader_.reads_prompts()) {
      reject_rendered_prompt(row);
    } else {
      reject_unknown_roles(row, chat.messages);
    }
    RecordSamples read{.hashes = hash_messages(chat.messages),
                       .envelopes = {.request = chat.origin.has_request, .reply = chat.origin.has_reply},
                       .missing_envelopes = follows_marks_ ? missing_envelopes(row, chat) : Envelopes()};
    lines_.rewrite_reference(chat.messages);
    add_pieces(chat, row.file(), read);
    if (read.samples.empty()) {
      return skipped_record("its response " + too_long());
    }
    Sample& sample = read.samples.front();
    sample.unused_fields = std::move(chat.unused_fields);
    sample.warnings.merge(chat.warnings);
    return read;
  }

  [[nodiscard]] std::vector<std::string> named_columns() const override { return columns_; }

 private:
  [[nodiscard]] std::string too_long() const {
    return fmt::format("would be cut at training.seq_len = {}. To keep such examples, raise that", limit_.tokens - 1);
  }

  // Each piece is known by the messages that it holds, as a logged call is.
  void add_pieces(ChatRecord& chat, const std::string& place, RecordSamples& read) const {
    for (std::vector<jinja::Value> rest = chat.messages; !rest.empty();) {
      const std::vector<jinja::Value> messages = std::exchange(rest, {});
      const auto render = [&](std::vector<jinja::Value> kept) {
        std::vector<jinja::Value> of_shortened;
        std::vector<jinja::Value>* own_rest = kept.size() == messages.size() ? &rest : &of_shortened;
        return renderer_.render({std::move(kept), chat.tools, chat.variables}, place, own_rest);
      };
      Sample piece = render_within(limit_, messages, render);
      const bool has_no_target_left = !rest.empty() && piece.targets && piece.targets->empty();
      if (!reader_.reads_prompts() && !keeps_targets(limit_, piece)) {
        chat.warnings.insert("a response is left out, because it " + too_long());
      } else if (!has_no_target_left) {
        read.samples.insert(read.samples.begin(), std::move(piece));
        read.sample_hashes.insert(read.sample_hashes.begin(), hash_messages(up_to_the_end_of(messages, chat.messages)));
      }
    }
    if (read.samples.size() == 1 && read.sample_hashes.front().turns == read.hashes.turns) {
      read.sample_hashes.clear();
    }
  }

  void reject_rendered_prompt(const JsonView& row) const {
    const ChatSchema schema = reader_.require_schema(row);
    const auto prompt = schema.prompt.empty() ? std::nullopt : find_field(row, schema.prompt);
    if (prompt && prompt->is_string() && renderer_.is_rendered_prompt(prompt->string())) {
      fail_usage(
          "{}: the prompt has the chat template already, and would get it a second time. Write it as plain text or as messages",
          row.file());
    }
  }

  std::vector<std::string> columns_;
  bool follows_marks_;
  ChatRecordReader reader_;
  ChatRenderer renderer_;
  ChatLines lines_;
  ChatLimit limit_;
};

}  // namespace

std::shared_ptr<const SampleFormat> build_chat_format(const FormatOptions& options, ChatRenderer renderer,
                                                      const ReadOptions& rules, const ChatLines& lines, const ChatLimit& limit) {
  return std::make_shared<ChatFormat>(options, std::move(renderer), rules, lines, limit);
}

}  // namespace rhea
