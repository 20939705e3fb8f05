// The keys of recipes/eval.cpp, and of evaluation during fine-tuning.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/task_config.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct TrainConfig;

struct EvaluatorConfig : ScoringConfig {
  EvaluatorConfig() { max_examples = 200; }
  bool enable = true;
  std::int64_t freq = 0;
  std::string metric = "auto";
  bool keep_best = false;
  std::int64_t patience = 0;
  std::int64_t reliable_examples = 0;
  bool general_questions = true;
  void declare(KeyTable& keys);
};

struct EvalSection : ScoringConfig {
  std::vector<std::string> models;
  bool with_base = true;
  std::string output;
  std::int64_t context = 0;
  std::string dtype = "default";
  std::string device = "auto";
  std::string teacher = {};
  std::string reward = "auto";
  std::string schema = {};
  std::string system = {};
  std::string judge = {};
  std::string criterion = {};
  std::string reward_command = {};
  std::string extra_body = {};
  std::string weights = "auto";
  void declare(KeyTable& keys);
};

struct EvalConfig {
  EvalConfig() { dataset.format = "auto"; }
  EvalSection eval;
  DatasetConfig dataset;  // only the keys that say what to read are declared
  TaskConfig task;
  std::optional<ValidationConfig> held_out = {};  // not a key: only the split that a run held out of `dataset` is scored
  void declare(KeyTable& keys);
};

// Throw UsageError for missing settings, and for those that the others would leave without effect.
void check(const EvalConfig& config);
void check(const EvaluatorConfig& config, const TrainConfig& training);

}  // namespace rhea
