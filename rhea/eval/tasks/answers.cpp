#include "rhea/eval/tasks/answers.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/core/text.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/tasks/record_tools.h"
#include "rhea/tokenizers/text/unicode.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace rhea {
namespace {

bool is_written_without_spaces(std::int32_t code) {
  using Range = std::pair<std::int32_t, std::int32_t>;
  constexpr std::array<Range, 6> kScripts = {{{0x0E00, 0x109F},    // Thai, Lao, Tibetan, Myanmar
                                              {0x1780, 0x17FF},    // Khmer
                                              {0x3005, 0x3007},    // ideographic marks
                                              {0x3040, 0x312F},    // hiragana, katakana, bopomofo
                                              {0x31F0, 0x31FF},    // small katakana
                                              {0xFF66, 0xFF9F}}};  // half-width katakana
  const auto contains = [code](const Range& range) { return code >= range.first && code <= range.second; };
  return is_cjk_ideograph(code) || std::ranges::any_of(kScripts, contains);
}

// Without its sign or separator, -1.5 would be the word 15. Commas between thousands do not count.
bool is_part_of_number(std::string_view text, std::size_t at) {
  static const Regex mark(R"(\G(?:(?<![0-9A-Za-z])-\p{Sc}?|(?<=\d)(?:[-./:]|,(?!\d{3}(?!\d))))\d)");
  return mark.find(text, at).has_value();
}

std::optional<Regex> optional_regex(const std::string& pattern) {
  return pattern.empty() ? std::nullopt : std::optional(Regex(pattern));
}

std::optional<std::string> captured(const Regex& regex, const std::string& text, bool takes_last) {
  if (has_unfinished_reasoning(text)) {
    return std::nullopt;
  }
  const std::vector<std::string> captures = regex.capture_all(text);
  return captures.empty() ? std::nullopt : std::optional<std::string>(trimmed(takes_last ? captures.back() : captures.front()));
}

// A role has a line, or all of the piece, to itself.
std::string_view without_role(std::string_view piece) {
  const std::string_view line = piece.substr(0, piece.find('\n')), role = trimmed(line);
  const bool is_role = role == "user" || role == "assistant" || role == "model" || role == "thought";
  return is_role ? piece.substr(line.size()) : piece;
}

// SmolVLM's template writes a role before a colon.
std::string_view without_speaker(std::string_view piece) {
  piece = trimmed(piece);
  return piece.starts_with("User:") || piece.starts_with("Assistant:") ? piece.substr(piece.find(':') + 1) : piece;
}

bool has_only_think_tags(std::string_view text) {
  for (const std::string_view tag : {"<think>", "</think>"}) {
    text = text.starts_with(tag) ? trimmed(text.substr(tag.size())) : text;
  }
  return text.empty();
}

std::string without_end_text(std::string_view response, std::string_view end) {
  response.remove_suffix(response.ends_with(end) ? end.size() : 0);
  return std::string(trimmed(response));
}

}  // namespace

// Templates set off each turn by special tokens: "<|im_start|>user\n...<|im_end|>\n<|im_start|>assistant\n". The last piece that
// is more than a role is the question.
std::string last_user_message(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt) {
  if (const std::vector<PictureInTokens> pictures = pictures_in(prompt); !pictures.empty()) {
    const std::string message = last_user_message(tokenizer, tokenizer.encode(tokenizer.decode(prompt)));  // with tags as text
    return has_picture(message) ? message : pictures.back().tiled.picture.tag() + message;
  }
  std::vector<std::vector<std::int32_t>> pieces(1);
  for (const std::int32_t id : prompt) {
    if (tokenizer.is_special(id)) {
      pieces.emplace_back();
    } else {
      pieces.back().push_back(id);
    }
  }
  for (auto piece = pieces.rbegin(); piece != pieces.rend(); ++piece) {
    const std::string decoded = to_valid_text(tokenizer.decode(*piece));
    const std::string_view message = without_role(tokenizer.image_processor() != nullptr ? without_speaker(decoded) : decoded);
    if (const std::string_view text = trimmed(message); !has_only_think_tags(text)) {
      return std::string(text);
    }
  }
  return {};
}

std::string response_text(const Tokenizer& tokenizer, std::span<const std::int32_t> tokens,
                          std::span<const std::int32_t> end_tokens, std::string_view opening,
                          const std::shared_ptr<const ResponseFormat>& format, const FindTools& tools) {
  const bool has_end = !tokens.empty() && std::ranges::count(end_tokens, tokens.back()) > 0;
  const std::string text = in_common_form(
      std::string(opening) + to_valid_text(tokenizer.decode(tokens.first(tokens.size() - (has_end ? 1 : 0)))), format, tools);
  std::string_view answer = std::string_view(text).substr(reasoning_length(text));
  if (harmony::is_vocabulary(tokenizer)) {
    answer = answer.substr(0, answer.find(harmony::kEnd));  // as a chat's earlier answers end
  }
  return std::string(trimmed(answer));
}

DocumentScoring document_scoring(const DatasetConfig& dataset, const Tokenizer& tokenizer, const ValidationConfig* validation) {
  const DatasetConfig resolved = resolve_format(dataset);
  // A prompt has one reference.
  DocumentScoring scoring{.responses = resolved.format == "prompt" ? ScoredResponses::kLast : ScoredResponses::kTrained};
  if (uses_chat_template(resolved)) {
    const ChatTemplate chat = find_chat_template(dataset.chat_template, tokenizer.file(), "dataset.chat_template");
    const ChatInput fixed{.messages = {}, .variables = special_token_variables(tokenizer, tokenizer.file())};
    scoring.format = std::make_shared<const ResponseFormat>(ResponseFormat::of(chat, fixed));
  }
  if (!ResponseFormat::or_common(scoring.format).has_common_calls) {
    scoring.tools =
        std::make_shared<RecordTools>(validation != nullptr ? validation_dataset(dataset, *validation) : dataset, tokenizer);
  }
  return scoring;
}

std::vector<std::string> words_of(std::string_view text) {
  std::vector<std::string> words(1);
  for_each_character(comparable_text(to_valid_text(text)), [&words](const Character& character) {
    if (!is_word_character(character.code) || is_punctuation(character.code)) {
      words.emplace_back();
    } else if (is_written_without_spaces(character.code)) {
      words.insert(words.end(), {std::string(character.bytes), ""});
    } else {
      append_lower_case(character.code, words.back());
    }
  });
  std::erase(words, "");
  return words;
}

std::vector<std::string> sorted_words(std::string_view raw) {
  const std::string text = comparable_text(to_valid_text(raw));
  std::vector<std::string> words(1);
  for_each_character(text, [&](const Character& character) {
    if (is_white_space(character.code)) {
      words.emplace_back();
    } else if (is_punctuation(character.code)) {
      words.back() += is_part_of_number(text, character.bytes.data() - text.data()) ? character.bytes : "";
    } else if (is_written_without_spaces(character.code)) {
      words.insert(words.end(), {std::string(character.bytes), ""});
    } else {
      append_lower_case(character.code, words.back());
    }
  });
  std::erase_if(words, [](const std::string& word) { return word.empty() || word == "a" || word == "an" || word == "the"; });
  std::ranges::sort(words);
  return words;
}

double token_f1(std::string_view answer, std::string_view reference) {
  const std::vector<std::string> given = sorted_words(answer), expected = sorted_words(reference);
  if (given.empty() && expected.empty()) {
    return answer == reference ? 1 : 0;
  }
  std::vector<std::string> common;
  std::ranges::set_intersection(given, expected, std::back_inserter(common));
  return 2.0 * static_cast<double>(common.size()) / static_cast<double>(given.size() + expected.size());
}

AnswerMatcher::AnswerMatcher(const TaskConfig& config)
    : stop_(config.stop),
      first_(optional_regex(config.extract)),
      last_(optional_regex(config.extract_last)),
      ignore_(config.ignore.begin(), config.ignore.end()),
      ignores_case_(config.ignore_case) {}

std::size_t AnswerMatcher::find_stop(std::string_view response) const {
  if (has_unfinished_reasoning(response)) {
    return std::string_view::npos;
  }
  const std::size_t reasoning = reasoning_length(response);
  const std::size_t answer = reasoning == 0 ? 0 : response.find_first_not_of(" \t\r\n", reasoning);
  std::size_t first = std::string_view::npos;
  for (const std::string& stop : stop_) {
    first = stop.empty() ? first : std::min(first, response.find(stop, answer));
  }
  return first;
}

std::vector<std::optional<std::string>> AnswerMatcher::extract(const std::string& response) const {
  std::vector<std::optional<std::string>> answers;
  if (first_) {
    answers.push_back(captured(*first_, response, /*takes_last=*/false));
  }
  if (last_) {
    answers.push_back(captured(*last_, response, /*takes_last=*/true));
  }
  if (answers.empty()) {
    answers.emplace_back(response);
  }
  return answers;
}

std::string AnswerMatcher::normalized(std::string text) const {
  text = comparable_text(text);
  for (const Regex& regex : ignore_) {
    text = regex.replace_all(text, "");
  }
  if (!ignores_case_) {
    return text;
  }
  std::string lower;
  for_each_character(text, [&lower](const Character& character) { append_lower_case(character.code, lower); });
  return lower;
}

bool AnswerMatcher::matches(const std::string& answer, std::string_view reference) const {
  const auto normalize = [this](const std::string& text) { return normalized(text); };
  return std::ranges::count(accepted_answers(reference), normalized(answer), normalize) > 0;
}

double AnswerMatcher::best_token_f1(const std::string& answer, std::string_view reference) const {
  // An array as the answer claims all of its items, so it is not right for having one of them.
  const bool is_array = !listed_answers(answer).empty() && !listed_answers(reference).empty();
  double best = 0;
  for (const std::string& accepted : accepted_answers(reference)) {
    if (!is_array || accepted.starts_with('[')) {
      best = std::max(best, token_f1(normalized(answer), normalized(accepted)));
    }
  }
  return best;
}

void end_responses_with_text(Task& task, const std::string& end) {
  if (end.empty() || task.kind == TaskKind::kText) {
    return;
  }
  if (std::ranges::count(task.matching.stop, end) == 0) {
    task.matching.stop.push_back(end);
  }
  for (auto& [label, tokens] : std::exchange(task.labels, {})) {
    task.labels[without_end_text(label, end)] = std::move(tokens);
  }
  task.example = [whole = std::move(task.example), end](std::int64_t i, std::int64_t context) {
    Example example = whole(i, context);
    example.reference = without_end_text(example.reference, end);
    for (std::string& choice : example.choices) {
      choice = without_end_text(choice, end);
    }
    return example;
  };
}

Task with_answer_lists(Task task, const DatasetConfig& dataset) {
  if (!has_responses(task) || dataset.format == "prompt") {
    return task;  // prompts keep their references as JSON
  }
  std::multimap<std::string, AnswerList> by_answer;
  for (AnswerList& list : answer_lists_of(dataset)) {
    std::string first(trimmed(list.first_answer));
    by_answer.emplace(std::move(first), std::move(list));
  }
  task.has_literal_references = by_answer.empty();
  task.example = [by_answer = std::move(by_answer), chat = std::move(task.example)](std::int64_t i, std::int64_t context) {
    Example example = chat(i, context);
    std::size_t longest = 0;  // the template may add to the question
    std::int64_t record = 0;
    for (auto [entry, end] = by_answer.equal_range(example.reference); entry != end; ++entry) {
      const std::string_view question = trimmed(entry->second.question);
      const bool is_later_twin = longest > 0 && question.size() == longest && record < example.index;  // records may be skipped
      if ((question.size() > longest || is_later_twin) && example.question.find(question) != std::string::npos) {
        longest = question.size();
        record = entry->second.record;
        example.reference = entry->second.json;
      }
    }
    return example;
  };
  return task;
}

}  // namespace rhea
