// Pairs of chats: the one that ends with a row's field "chosen" is preferred to the one that ends with "rejected".
//
// Both fields are texts, messages, or one message. What comes before them is the field "prompt" (a text that the user says, or
// messages), "messages" or "conversations". A list that begins with the user or the system is the whole chat.
//
// As plain text, the fields are concatenated as they are. Without a prompt, it is what the two texts begin with.
#include "rhea/chat/chat_renderer.h"
#include "rhea/chat/messages.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/sample_format.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

using jinja::Value;

const std::vector<std::string> kPreferenceFields = {"prompt", "messages", "conversations", "chosen", "rejected", "tools"};

// A text is one message of `role`.
std::vector<Value> read_turns(const JsonView& turns, std::string_view role) {
  if (turns.is_string()) {
    return {make_message(role, turns.string())};
  }
  return turns.is_object() ? std::vector{read_message(turns)} : read_messages(turns);
}

class PreferenceFormat : public SampleFormat {
 public:
  PreferenceFormat(const FormatOptions& options, ChatRenderer renderer)
      : SampleFormat(fmt::format("preference, columns {}, {}", fmt::join(options.column_map, " "), renderer.describe())),
        columns_(options.column_map, kPreferenceFields),
        renderer_(std::move(renderer)) {}

  void add_samples(const JsonView& row, std::vector<Sample>& samples) const override {
    const std::vector<Value> prompt = prompt_of(row);
    const auto tools = columns_.find(row, "tools");
    for (const char* name : {"chosen", "rejected"}) {
      const JsonView field = columns_.require(row, name);
      std::vector<Value> messages = read_turns(field, "assistant");
      if (is_assistant(messages.front())) {
        if (prompt.empty()) {
          field.refuse(
              "there is no prompt before this answer. Add a field \"prompt\", or put the whole chat into \"{}\". For plain texts "
              "that include the prompt, use dataset.format=preference_text",
              name);
        }
        messages.insert(messages.begin(), prompt.begin(), prompt.end());
      }
      samples.push_back(renderer_.render(std::move(messages), tools ? read_tools(*tools) : Value(), row.file()));
    }
  }

 private:
  std::vector<Value> prompt_of(const JsonView& row) const {
    for (const char* name : {"prompt", "messages", "conversations"}) {
      if (const auto prompt = columns_.find(row, name)) {
        return read_turns(*prompt, "user");
      }
    }
    return {};
  }

  ColumnMap columns_;
  ChatRenderer renderer_;
};

// As in TRL, a space at the end of the common prefix belongs to the responses.
std::size_t implicit_prompt_size(std::string_view chosen, std::string_view rejected) {
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(chosen, rejected).in1 - chosen.begin());
  if (chosen == rejected) {
    return 0;  // the loader counts such pairs
  }
  return common > 0 && chosen[common - 1] == ' ' ? common - 1 : common;
}

class PreferenceTextFormat : public SampleFormat {
 public:
  explicit PreferenceTextFormat(const FormatOptions& options)
      : SampleFormat(fmt::format("preference text, columns {}, train on {}", fmt::join(options.column_map, " "),
                                 name_of(options.train_on))),
        columns_(options.column_map, std::vector<std::string>{"prompt", "chosen", "rejected"}),
        trains_on_prompt_(options.train_on == TrainOn::kAll) {}

  void add_samples(const JsonView& row, std::vector<Sample>& samples) const override {
    const auto field = columns_.find(row, "prompt");
    const std::string prompt(field ? field->string() : "");
    const std::string chosen = prompt + std::string(columns_.require(row, "chosen").string());
    const std::string rejected = prompt + std::string(columns_.require(row, "rejected").string());
    const std::size_t begin = field ? prompt.size() : implicit_prompt_size(chosen, rejected);
    for (const std::string& text : {chosen, rejected}) {
      samples.push_back({.text = text, .targets = std::vector{TextSpan{trains_on_prompt_ ? 0 : begin, text.size()}}});
    }
  }

 private:
  ColumnMap columns_;
  bool trains_on_prompt_;
};

}  // namespace

std::shared_ptr<const SampleFormat> build_preference_text_format(const FormatOptions& options) {
  return std::make_shared<PreferenceTextFormat>(options);
}

std::shared_ptr<const SampleFormat> build_preference_format(const FormatOptions& options, ChatRenderer renderer) {
  return std::make_shared<PreferenceFormat>(options, std::move(renderer));
}

}  // namespace rhea
