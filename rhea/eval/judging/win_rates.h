// Applies eval.judge to the outcomes of `rhea eval`.
#pragma once

#include "rhea/eval/candidates.h"
#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"

namespace rhea {

class WinRates {
 public:
  // Tries the judge on the examples of `first`, and warns if it fails. Throws UsageError for a task without responses.
  WinRates(const EvalConfig& config, const Candidate& first, c10::Device device);

  // Adds the score win_rate to each outcome if the judge gives a verdict, and the judgement to the details.
  void add_scores(std::span<ModelResults> models, ResultDetails& details);

 private:
  TaskKind kind_;
  AskJudge ask_;
  std::shared_ptr<Judgement> judgement_;
};

}  // namespace rhea
