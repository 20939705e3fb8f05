#include "rhea/eval/tasks/text_parts.h"

#include "rhea/data/readers/passages.h"
#include "rhea/metrics/significance.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

struct TextPart {
  std::int64_t text = 0;
  std::int64_t tokens_from = 0;  // both count back from the end of the text, since BOS may or may not be scored
  std::int64_t tokens_after = 0;
  Example counted = {};  // has its beginning, bytes and words
};

// A token belongs to the part in which it begins.
std::vector<TextPart> parts_of_text(std::int64_t number, const std::vector<std::int32_t>& tokens, const std::string& text,
                                    std::size_t part_bytes, const Tokenizer& tokenizer) {
  std::vector<TextPart> parts;
  std::int64_t token = 0;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = begin + passage_end(std::string_view(text).substr(begin), part_bytes);
    const std::int64_t from = begin == 0 ? INT64_MAX : std::ssize(tokens) - token;
    const auto begins_in_part = [&](const std::int32_t& id) {
      return end == text.size() || tokenizer.decode({tokens.data(), &id}).size() < end;
    };
    token = std::ranges::partition_point(tokens, begins_in_part) - tokens.begin();
    parts.push_back({.text = number,
                     .tokens_from = from,
                     .tokens_after = std::ssize(tokens) - token,
                     .counted = framed_text_example(std::string_view(text).substr(begin, end - begin), {}, 1)});
    begin = end;
  }
  return parts;
}

Example example_of_part(Example whole, const TextPart& part) {
  std::int64_t left = 0;
  for (const Continuation& window : whole.scored) {
    left += std::ssize(window.tokens) - window.score_from;
  }
  for (Continuation& window : std::exchange(whole.scored, {})) {
    const std::int64_t from = left;
    left -= std::ssize(window.tokens) - window.score_from;
    window.score_from += std::max<std::int64_t>(0, from - part.tokens_from);
    const std::int64_t end = std::ssize(window.tokens) - std::max<std::int64_t>(0, part.tokens_after - left);
    if (window.score_from < end) {
      window.tokens.resize(end);
      whole.scored.push_back(std::move(window));
    }
  }
  whole.question = part.counted.question;
  whole.bytes = part.counted.bytes;
  whole.words = part.counted.words;
  return whole;
}

// The words of a text are its runs of white space, plus one. A cut may divide a run.
void keep_word_count(std::vector<TextPart>& parts, const std::string& text) {
  std::int64_t left = framed_text_example(text, {}, 1).words;
  for (TextPart& part : parts) {
    part.counted.words = &part == &parts.back() ? left : part.counted.words - 1;
    left -= part.counted.words;
  }
}

}  // namespace

Task divide_few_texts(Task task, const std::function<std::vector<std::int32_t>(std::int64_t)>& tokens_of,
                      const Tokenizer& tokenizer) {
  constexpr std::int64_t kEnoughTexts = kFewestForSignTest;
  constexpr std::size_t kParts = 10;  // each computes the beginning of a window again
  constexpr std::size_t kFewestBytes = 200;
  if (task.size >= kEnoughTexts) {
    return task;
  }
  std::vector<std::string> texts;
  std::size_t bytes = 0;
  for (std::int64_t i = 0; i < task.size; ++i) {
    bytes += texts.emplace_back(tokenizer.decode(tokens_of(i))).size();
  }
  std::vector<TextPart> parts;
  for (std::int64_t i = 0; i < task.size; ++i) {
    std::vector<TextPart> own = parts_of_text(i, tokens_of(i), texts[i], std::max(kFewestBytes, bytes / (kParts + 1)), tokenizer);
    keep_word_count(own, texts[i]);
    std::ranges::move(own, std::back_inserter(parts));
  }
  if (std::ssize(parts) <= task.size) {
    return task;
  }
  task.size = std::ssize(parts);
  task.example = [whole = std::move(task.example), parts = std::move(parts)](std::int64_t i, std::int64_t context) {
    return example_of_part(whole(parts[i].text, context), parts[i]);
  };
  return task;
}

}  // namespace rhea
