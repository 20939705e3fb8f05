// The keys of recipes/eval.cpp, and of evaluation during fine-tuning.
#pragma once

#include "rhea/config/train_config.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

// The keys of [eval] that both recipes have.
struct ScoringConfig {
  std::string kind = "auto";
  std::int64_t max_examples = 0;
  std::int64_t max_new_tokens = 0;
  bool constrain = false;
  std::int64_t batch_size = 32;

 protected:
  void declare_keys(KeyTable& keys);
};

struct EvaluatorConfig : ScoringConfig {
  EvaluatorConfig() { max_examples = 200; }
  bool enable = true;
  std::int64_t freq = 0;
  std::string metric = "auto";
  bool keep_best = false;
  std::int64_t patience = 0;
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
  void declare(KeyTable& keys);
};

// How records become prompts, as in a task of lm-eval. Templates are Jinja over a record's fields.
struct TaskConfig {
  std::string prompt, answer, text, description;
  std::vector<std::string> choices;
  bool chat = false;
  std::int64_t few_shot = 0;
  std::string few_shot_path, few_shot_split;
  std::string sampler = "random";
  std::vector<std::string> stop, ignore, replace;
  std::string extract, extract_last;
  bool ignore_case = false;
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
