// Preference pairs: the chats of pair_record.h, rendered by the chat template, or plain texts.
//
// As plain text, the fields are concatenated as they are. Without a prompt, it is what the two texts begin with.
#include "rhea/chat/chat_renderer.h"
#include "rhea/chat/messages.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/pair_record.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/record_marks.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Masks the messages that both chats begin with, if they part at a response that is not the last message of both.
bool mask_shared_messages(PairRecord& pair) {
  auto& [chosen, rejected] = pair.chats;
  const auto [in_chosen, in_rejected] = std::ranges::mismatch(chosen, rejected, jinja::equal);
  if (in_chosen == chosen.end() || in_rejected == rejected.end() || !is_assistant(*in_chosen) || !is_assistant(*in_rejected)) {
    return false;
  }
  if (in_chosen + 1 == chosen.end() && in_rejected + 1 == rejected.end()) {
    return false;
  }
  mask_messages(std::span(chosen.begin(), in_chosen));
  mask_messages(std::span(rejected.begin(), in_rejected));
  return true;
}

class PreferenceFormat : public SampleFormat {
 public:
  PreferenceFormat(const FormatOptions& options, ChatRenderer renderer, const ReadOptions& reading, const ChatLines& lines)
      : SampleFormat(fmt::format("{} pairs, columns {}, {}", options.name, fmt::join(options.column_map, " "),
                                 renderer.describe() + lines.describe())),
        columns_(pair_columns(options.column_map)),
        renderer_(std::move(renderer)),
        scores_from_parting_(options.train_on == TrainOn::kLast),
        reading_(reading),
        lines_(lines) {}

  [[nodiscard]] RecordSamples read_samples(const JsonView& row) const override {
    PairRecord pair = read_pair(row, columns_, reading_);
    if (!pair.defect.empty()) {
      return skipped_record(pair.defect);
    }
    const PromptHashes hashes = hash_messages(pair.chats[0]);
    lines_.rewrite_response(pair.chats[0]);
    lines_.rewrite_response(pair.chats[1]);
    const bool has_rounds = scores_from_parting_ && mask_shared_messages(pair);
    const auto render = [&](std::vector<jinja::Value>& messages) {
      return renderer_.render({std::move(messages), pair.tools, template_variables_of(row), has_rounds}, row.file());
    };
    Sample chosen = render(pair.chats[0]);
    Sample rejected = render(pair.chats[1]);
    chosen.unused_fields = std::move(pair.unused_fields);
    std::erase_if(chosen.unused_fields, is_template_field);
    return {.samples = {std::move(chosen), std::move(rejected)}, .hashes = hashes};
  }

 private:
  ColumnMap columns_;
  ChatRenderer renderer_;
  bool scores_from_parting_;
  ReadOptions reading_;
  ChatLines lines_;
};

// As in TRL, a space at the end of the common prefix belongs to the responses.
std::size_t implicit_prompt_size(std::string_view chosen, std::string_view rejected) {
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(chosen, rejected).in1 - chosen.begin());
  if (chosen == rejected) {
    return 0;  // the loader counts such pairs
  }
  return common > 0 && chosen[common - 1] == ' ' ? common - 1 : common;
}

// A text that is the beginning of the other one differs only by its EOS, which is a target only after another target. So the
// responses then begin with its last word.
std::size_t before_last_word(std::string_view text) {
  const std::size_t space = text.rfind(' ');
  return space != std::string_view::npos ? space : text.size() - last_character(text).bytes.size();
}

class PreferenceTextFormat : public SampleFormat {
 public:
  explicit PreferenceTextFormat(const FormatOptions& options)
      : SampleFormat(fmt::format("{}, columns {}, train on {}", options.name, fmt::join(options.column_map, " "),
                                 name_of(options.train_on))),
        columns_(options.column_map, std::vector<std::string>{"prompt", "input", "chosen", "rejected"}),
        trains_on_prompt_(options.train_on == TrainOn::kAll) {}

  [[nodiscard]] RecordSamples read_samples(const JsonView& row) const override {
    TextPair pair = read_text_pair(row, columns_);
    if (pair.defect.empty()) {
      pair.defect = failure_defect(row, pair.unused_fields);
    }
    if (!pair.defect.empty()) {
      return skipped_record(pair.defect);
    }
    const std::string prompt = pair.prompt.value_or("");
    const std::string chosen = prompt + pair.responses[0];
    const std::string rejected = prompt + pair.responses[1];
    std::size_t begin = pair.prompt ? prompt.size() : implicit_prompt_size(chosen, rejected);
    RecordSamples read{.hashes = hash_exchange(chosen.substr(0, begin), pair.responses[0])};
    if (begin == std::min(chosen.size(), rejected.size())) {
      begin = before_last_word(std::string_view(chosen).substr(0, begin));
    }
    for (const std::string& text : {chosen, rejected}) {
      read.samples.push_back({.text = text, .targets = std::vector{TextSpan{trains_on_prompt_ ? 0 : begin, text.size()}}});
    }
    read.samples.back().unused_fields = std::move(pair.unused_fields);
    return read;
  }

 private:
  ColumnMap columns_;
  bool trains_on_prompt_;
};

}  // namespace

std::shared_ptr<const SampleFormat> build_preference_text_format(const FormatOptions& options) {
  return std::make_shared<PreferenceTextFormat>(options);
}

std::shared_ptr<const SampleFormat> build_preference_format(const FormatOptions& options, ChatRenderer renderer,
                                                            const ReadOptions& reading, const ChatLines& lines) {
  return std::make_shared<PreferenceFormat>(options, std::move(renderer), reading, lines);
}

}  // namespace rhea
