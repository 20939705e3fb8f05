// What a fine-tune is compared with, and how. A run saves it as eval/comparison.json and executes it
// (finetune/comparison/executor.h). Later commands execute it again, on other rows or with more models.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/core/failure.h"
#include "rhea/eval/verdict/finding.h"
#include "rhea/pretrained/described_model.h"

namespace rhea {

struct Comparison {
  std::string start = {};  // the model that the run started from; empty: not known
  std::string teacher = {};
  std::string metric = {};  // the recipe's own, which leads; empty: none
  bool higher_is_better = true;
  ScoringConfig scoring = {};
  bool asks_general_questions = false;
};

Comparison plan_comparison(const DatasetConfig& dataset, const EvaluatorConfig& eval, const std::string& start,
                           const std::string& teacher);

void save_comparison(const std::filesystem::path& run, const Comparison& comparison);

// A run that goes on with other data is still compared with its first start, so it keeps a doubt from then on.
void note_earlier_data(const std::filesystem::path& run);
std::optional<Finding> finding_of_earlier_data(const Description& trained);

// A run without the file gets its comparison from its config, and a model away from its run from its description.
Comparison load_comparison(const DescribedModel& model);

// Returns the finding of this kind with which the model's run ended, for what only a run can measure.
std::optional<Finding> finding_of_run(const Description& trained, FindingKind kind);

// Gives all models the scoring of the fine-tunes whose kind of data this is, wherever the user has set none.
void adopt_scoring(std::vector<EvalConfig>& configs, std::span<const DescribedModel> models);

}  // namespace rhea
