#include "rhea/eval/scores/judge.h"

#include "rhea/chat/response_format.h"
#include "rhea/core/printable.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/record_tools.h"
#include "rhea/tokenizers/text/unicode.h"
#include "rhea/tokenizers/text_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

namespace rhea {
namespace {

// acc takes the likeliest choice, acc_norm the likeliest per character.
void judge_choices(const Example& example, const std::vector<double>& logprobs, Outcome& outcome) {
  std::vector<double> normalized = logprobs;
  for (std::size_t i = 0; i < normalized.size(); ++i) {
    normalized[i] /= static_cast<double>(count_characters(example.choices[i]));
  }
  const auto best = std::ranges::max_element(logprobs) - logprobs.begin();
  outcome.text = example.choices[best];
  outcome.correct = best == example.gold;
  outcome.scores["acc"] = outcome.correct ? 1 : 0;
  outcome.scores["acc_norm"] = std::ranges::max_element(normalized) - normalized.begin() == example.gold ? 1 : 0;
  outcome.choice_logprobs = logprobs;
  outcome.logprob = logprobs[example.gold];
  outcome.tokens = std::ssize(example.scored[example.gold].tokens) - example.scored[example.gold].score_from;
}

// accuracy compares the log-probs of the responses, accuracy_norm their means per token.
void judge_pair(const Example& example, const std::vector<double>& of_responses, Outcome& outcome) {
  std::vector<double> logprobs(2);
  std::vector<std::int64_t> tokens(2);
  for (std::size_t i = 0; i < of_responses.size(); ++i) {  // chosen and rejected ones alternate
    logprobs[i % 2] += of_responses[i];
    tokens[i % 2] += std::ssize(example.scored[i].tokens) - example.scored[i].score_from;
  }
  const auto mean = [&](std::size_t i) { return logprobs[i] / static_cast<double>(tokens[i]); };
  outcome.correct = logprobs[0] > logprobs[1];
  outcome.text = example.choices[outcome.correct ? 0 : 1];
  outcome.scores["accuracy"] = outcome.correct ? 1 : 0;
  outcome.scores["accuracy_norm"] = mean(0) > mean(1) ? 1 : 0;
  outcome.choice_logprobs = logprobs;
  outcome.logprob = logprobs[0];
  outcome.tokens = tokens[0];
}

}  // namespace

Judge::Judge(const Task& task, const Tokenizer& tokenizer, RowDecoder decoder) : Judge(task) {
  tokenizer_ = &tokenizer;
  decoder_ = std::move(decoder);
  decoder_.lines = table_of_lines(task);
}

Judge::Judge(const Task& task) : task_(&task), matcher_(task.matching) {
  for (const auto& [label, tokens] : task.labels) {
    for (const std::string& spelling : task.has_literal_references ? std::vector{label} : accepted_answers(label)) {
      labels_.emplace(matcher_.normalized(spelling), label);
    }
  }
}

std::string_view Judge::thought_opening(const Example& example) const {
  const ResponseFormat& format = ResponseFormat::or_common(task_->format);
  return task_->constrain ? "" : format.thought_opened_by(tokenizer_->decode(example.prompt));  // a label has no thought
}

bool Judge::has_stopped(std::string_view opening, std::span<const std::int32_t> response) const {
  return !task_->matching.stop.empty() &&
         matcher_.find_stop(std::string(opening) + tokenizer_->decode(response)) != std::string::npos;
}

// Leaves out what the server does. A special token that the reference spells out stays, since it is part of the answer.
std::vector<std::int32_t> Judge::visible_tokens(std::vector<std::int32_t> ids, std::string_view reference) const {
  std::erase_if(ids, [&](std::int32_t id) {
    if (decoder_.is_constrained() || !is_hidden_token(*tokenizer_, id, ResponseFormat::or_common(task_->format),
                                                      /*parses_thoughts=*/true, /*parses_calls=*/true)) {
      return false;
    }
    const auto has_token = [&](std::string_view text) { return text.find(tokenizer_->token(id)) != std::string_view::npos; };
    return !has_token(reference) && std::ranges::none_of(task_->matching.stop, has_token);
  });
  return ids;
}

void Judge::judge_response(const Example& example, const Completion& response, Outcome& outcome) const {
  const std::string_view opening = thought_opening(example);
  std::vector<std::int32_t> ids(response.tokens.size());
  std::ranges::transform(response.tokens, ids.begin(), &ScoredToken::id);
  const std::vector<std::int32_t> visible = visible_tokens(ids, outcome.reference);
  outcome.is_cut_off = response.reason == FinishReason::kLength;
  if (has_stopped(opening, ids)) {
    const std::string text = in_common_form(to_valid_text(tokenizer_->decode(visible)), task_->format, example.tools);
    const std::string_view kept = std::string_view(text).substr(0, matcher_.find_stop(text));
    outcome.text = decoder_.response(kept.substr(reasoning_length(kept)), outcome.is_cut_off);
  } else {
    outcome.text = decoder_.response(
        response_text(*tokenizer_, visible, task_->end_tokens, opening, task_->format, example.tools), outcome.is_cut_off);
  }
  outcome.generated = std::move(ids);
  judge_text(outcome);
}

void Judge::judge_text(Outcome& outcome) const {
  const std::string reference = task_->has_literal_references ? literal_reference(outcome.reference) : outcome.reference;
  const auto answers = matcher_.extract(outcome.text);
  const auto matches = [&](const std::optional<std::string>& answer) { return answer && matcher_.matches(*answer, reference); };
  outcome.answer = answers.front().value_or("");
  outcome.correct = matches(answers.front());
  const bool extracts = !(task_->matching.extract + task_->matching.extract_last).empty();
  if (!extracts && is_numeric_reference(reference)) {
    outcome.scores["number_match"] =
        matches_number(outcome.text, reference) && !drops_written_zero(outcome.text, reference) ? 1 : 0;
  }
  if (task_->kind == TaskKind::kLabels) {
    judge_label(outcome);
    return;
  }
  outcome.scores["exact_match"] = outcome.correct ? 1 : 0;
  if (answers.size() > 1) {
    outcome.scores["exact_match_last"] = matches(answers.back()) ? 1 : 0;
  }
  if (!extracts) {
    outcome.scores["token_f1"] = has_unfinished_reasoning(outcome.text) ? 0 : matcher_.best_token_f1(outcome.text, reference);
  }
}

// Spells the reference and the answer as their labels, so that equal labels are counted together.
void Judge::judge_label(Outcome& outcome) const {
  if (const auto expected = labels_.find(matcher_.normalized(outcome.reference)); expected != labels_.end()) {
    outcome.reference = expected->second;
  }
  const auto label = labels_.find(matcher_.normalized(outcome.answer));
  outcome.answer = label == labels_.end() ? fmt::format("{:?} (not a label)", elide_middle(outcome.answer, 40)) : label->second;
  outcome.scores["accuracy"] = outcome.correct ? 1 : 0;
  outcome.scores["valid_label"] = label == labels_.end() ? 0 : 1;
}

Outcome Judge::outcome(const Example& example, const ExampleResults& results) const {
  Outcome outcome{.index = example.index,
                  .question = to_valid_text(example.question),
                  .reference = in_common_form(example.reference, task_->format, example.tools),
                  .choices = example.choices,
                  .bytes = example.bytes,
                  .words = example.words,
                  .logprob = std::accumulate(results.logprobs.begin(), results.logprobs.end(), 0.0),
                  .tokens = results.tokens,
                  .is_truncated = results.is_truncated};
  if (results.response) {
    judge_response(example, *results.response, outcome);
  }
  if (task_->kind == TaskKind::kMultipleChoice) {
    judge_choices(example, results.logprobs, outcome);
  } else if (task_->kind == TaskKind::kPreference) {
    judge_pair(example, results.logprobs, outcome);
  } else if (task_->kind == TaskKind::kCompletion) {
    outcome.correct = results.is_greedy;
    outcome.scores["acc"] = outcome.correct ? 1 : 0;
  }
  return outcome;
}

}  // namespace rhea
