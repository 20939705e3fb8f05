// Turns what the engine returned for an example into its Outcome.
#pragma once

#include "rhea/eval/row_decoder.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/inference/engine.h"

namespace rhea {

// The engine's results for one example.
struct ExampleResults {
  std::vector<double> logprobs;  // per Example::scored
  std::int64_t tokens = 0;       // that these sum over
  bool is_greedy = true;         // whether each of those tokens was the likeliest
  bool is_truncated = false;
  std::optional<Completion> response = {};
};

class Judge {
 public:
  // The task and the tokenizer must outlive the judge.
  Judge(const Task& task, const Tokenizer& tokenizer, RowDecoder decoder = {});
  // For judge_text() alone.
  explicit Judge(const Task& task);

  // Returns the mark of the thought in which the example's response begins, or an empty string.
  [[nodiscard]] std::string_view thought_opening(const Example& example) const;

  // Returns whether the response so far contains a stop string after its reasoning.
  [[nodiscard]] bool has_stopped(std::string_view opening, std::span<const std::int32_t> response) const;

  [[nodiscard]] Outcome outcome(const Example& example, const ExampleResults& results) const;

  // Scores the outcome's text against its reference.
  void judge_text(Outcome& outcome) const;

 private:
  [[nodiscard]] std::vector<std::int32_t> visible_tokens(std::vector<std::int32_t> ids, std::string_view reference) const;
  void judge_response(const Example& example, const Completion& response, Outcome& outcome) const;
  void judge_label(Outcome& outcome) const;

  const Task* task_;
  const Tokenizer* tokenizer_ = nullptr;
  RowDecoder decoder_;
  AnswerMatcher matcher_;
  std::map<std::string, std::string> labels_;  // by their normalized form
};

}  // namespace rhea
