// The comparison at the end of a run, whose weights are in memory and whose last scores are known.
#pragma once

#include "rhea/finetune/comparison/executor.h"
#include "rhea/finetune/selection/shipped_answers.h"

namespace rhea {

struct FinetuneParts;

struct RunModels {
  const FinetuneConfig& config;
  const Pretrained& base;
  Model& untuned;
  Model& tuned;  // only rank 0 runs it

  [[nodiscard]] std::vector<Model*> both() const { return {&untuned, &tuned}; }
};

Comparison plan_comparison(const FinetuneConfig& config);

// Saves the run's comparison and executes it. A collective. Returns no models if a signal came.
Results compare_run(HeldOutScorer& scorer, const ShippedAnswers& answers, const RunModels& models);

// For a run without held-out examples, whose comparison has only the general questions. Runs on one rank.
void report_general_questions(const RunModels& models, const FinetuneParts& parts);

}  // namespace rhea
