#include "rhea/finetune/classifier/label_prompt.h"

#include "rhea/config/spec/table_spec.h"
#include "rhea/core/files.h"
#include "rhea/core/random.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/pretrained/tokenizer_files.h"
#include "rhea/pretrained/vocabulary/edit_tokenizer.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/tokenizers/tokenizer.h"

#include <algorithm>

namespace rhea {
namespace {

// Earlier turns and system messages are left out: the head holds only for this very prompt. Each content is read all the same, or
// llama.cpp would put a system message into the user's.
constexpr std::string_view kLastExchange = R"({%- set last = namespace(text='', label='') -%}
{%- for message in messages -%}
  {%- set content = (message.content or '') | trim -%}
  {%- if message.role == 'user' -%}
    {%- set last.text = content | replace('\r', '') -%}
    {%- set last.label = '' -%}
  {%- elif message.role == 'assistant' and content -%}
    {%- set last.label = content + '\r\n' + eos_token -%}
  {%- endif -%}
{%- endfor -%}
{{- 'Text: ' + last.text + '\nLabel:' + last.label -}}
)";

// Programs guess a template's features from marks such as <tool_call> in its source, so no mark stays in one piece.
std::string as_jinja_output(std::string_view text) {
  std::string source = "{{- '";
  for (const char c : text) {
    if (c == '\n') {
      source += "\\n' -}}\n{{- '";
    } else if (c == '\'' || c == '\\') {
      source += {'\\', c};
    } else if (c == '<' || c == '[' || c == '{') {
      source += fmt::format("{}' + '", c);
    } else if (c != '\r') {
      source += static_cast<unsigned char>(c) < ' ' ? ' ' : c;
    }
  }
  return source + "' -}}\n";
}

}  // namespace

std::vector<LabelledRow> draw_prompt_rows(std::span<const LabelledRow> rows, std::int64_t most, std::uint64_t seed) {
  constexpr std::int64_t kRowsPerDraw = 4;  // of a label, so that a rare one is drawn last and stays scored
  std::map<double, const LabelledRow*> shuffled;
  for (const LabelledRow& row : rows) {
    shuffled.emplace(uniform(stream_key(seed, "prompt rows"), hash_of_words(row.text)), &row);
  }
  std::map<std::string, std::int64_t> counts;
  for (const auto& [place, row] : shuffled) {
    ++counts[row->label];
  }
  std::map<std::string, std::int64_t> drawn;
  std::map<std::tuple<bool, std::int64_t, double>, const LabelledRow*> by_turn;
  for (const auto& [place, row] : shuffled) {
    const std::int64_t turn = ++drawn[row->label];
    by_turn.emplace(std::tuple(kRowsPerDraw * turn > counts[row->label], turn, place), row);
  }
  std::map<std::uint64_t, LabelledRow> chosen;  // in an order that says nothing about the labels
  for (const auto& [turn, row] : by_turn) {
    if (std::ssize(chosen) < most) {
      chosen.emplace(stream_key(seed, row->text), *row);
    }
  }
  std::vector<LabelledRow> prompt;
  std::ranges::transform(chosen, std::back_inserter(prompt), [](const auto& entry) { return entry.second; });
  return prompt;
}

std::vector<LabelledRow> builtin_prompt_rows(std::int64_t most) {
  std::vector<LabelledRow> rows = {
      {.text = "The parcel was due on Monday, and it still has not come. Where is it?", .label = "late delivery"},
      {.text = "What a lovely evening we had by the lake!", .label = "positive"},
      {.text = "I have moved. How do I tell you where I live now?", .label = "change address"},
      {.text = "We measured the samples at three temperatures and averaged the readings.", .label = "method"},
      {.text = "The app closes whenever I open the camera.", .label = "app crashes"},
      {.text = "Why is there an extra amount on my last bill?", .label = "unexpected charge"},
      {.text = "I feel empty, and nothing brings me joy any more.", .label = "negative"},
      {.text = "I can't remember how to get into my account.", .label = "password forgotten"},
      {.text = "The home team scored twice in the last ten minutes.", .label = "sports"},
      {.text = "These shoes are too small, can I send them back?", .label = "return item"},
      {.text = "Our model was more accurate than all earlier ones.", .label = "result"},
      {.text = "Is the shop open on Sundays?", .label = "opening hours"},
  };
  rows.resize(std::min(std::ssize(rows), most));
  return rows;
}

std::string prompt_of_rows(std::span<const LabelledRow> rows) {
  std::string prompt;
  for (const LabelledRow& row : rows) {
    prompt += fmt::format("{} {}\n\n", row_of_classifier_prompt(row.text), label_in_words(row.label));
  }
  return to_valid_text(prompt);
}

std::string label_in_words(std::string label) {
  std::ranges::replace(label, '_', ' ');
  return label;
}

std::int64_t adopt_label_prompt(Pretrained& source, const std::string& prompt, std::span<const std::string> labels,
                                const std::filesystem::path& cache_folder) {
  const auto tokenizer = load_tokenizer(source.tokenizer);
  source.adds_bos = begins_with_bos(source, *tokenizer);
  source.end_tokens = {tokenizer->eos_id().value()};
  std::vector<std::string> tokens;
  std::ranges::transform(labels, std::back_inserter(tokens), [](const std::string& label) { return label + kLabelEnd; });
  add_to_tokenizer(source, tokens, cache_folder);
  const std::string bos = *source.adds_bos ? "{{- bos_token -}}\n" : "";
  source.tokenizer = store_tokenizer_files(
      with_chat_template(tokenizer_files(source.tokenizer, ""), bos + as_jinja_output(prompt) + std::string(kLastExchange)),
      cache_folder);
  return tokenizer->vocab_size();
}

}  // namespace rhea
