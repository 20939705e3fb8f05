// Turns what the engine returned for an example into its Outcome.
#pragma once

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
  // Both must outlive the judge.
  Judge(const Task& task, const Tokenizer& tokenizer);

  // Returns whether the response so far contains a stop string.
  [[nodiscard]] bool has_stopped(std::span<const std::int32_t> response) const;

  [[nodiscard]] Outcome outcome(const Example& example, const ExampleResults& results) const;

 private:
  void judge_response(const Completion& response, Outcome& outcome) const;
  void judge_label(Outcome& outcome) const;

  const Task* task_;
  const Tokenizer* tokenizer_;
  AnswerMatcher matcher_;
  std::map<std::string, std::string> labels_;  // by their normalized form
};

}  // namespace rhea
