// All that a classifier decides before it loads a weight, for the recipe and for `rhea validate`.
#pragma once

#include "rhea/eval/tasks/task.h"
#include "rhea/finetune/classifier/classifier.h"
#include "rhea/finetune/classifier/label_table.h"
#include "rhea/finetune/classifier/last_states.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/run_folder.h"

namespace rhea {

struct ClassifierPlan {
  // Throws UsageError.
  ClassifierPlan(const ClassifierConfig& config, int ranks);

  DescribedModel base;      // with rows for the labels' tokens, as `rhea eval` opens it
  DescribedModel labelled;  // the same weights, with the classifier's tokenizer, template and description
  std::unique_ptr<Tokenizer> tokenizer;
  std::string base_fingerprint;
  std::vector<std::string> labels;
  std::int64_t first_label_token = 0;
  std::vector<LabelledRow> prompt_rows;
  std::vector<std::int64_t> depths;
  Task task;  // the rows, as evaluation and prediction read them

  // Each of these has the task's rows, and then each label's name.
  std::vector<Prompt> prompts;
  std::vector<std::int64_t> label_of_row;
  std::vector<std::int64_t> folds;  // kNoFold for the names, and for the rows that the prompt gives away
};

struct ClassifierRun::Parts {
  Parts(const ClassifierConfig& of_run, const World& world);

  const ClassifierConfig* config;
  RunFolder folder;
  ClassifierPlan plan;
  std::unique_ptr<Model> model;
  std::unique_ptr<IntegerInference> integers;
  std::string precision;
};

// Plans a run, and returns the lines of `rhea validate`.
std::string describe_classifier(const ClassifierConfig& config, int ranks);

}  // namespace rhea
