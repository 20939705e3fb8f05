// The configuration of the finetune recipe.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/config/train_config.h"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct EarlierRuns;
struct GrpoSection;

struct BaseModelConfig {
  std::string path;
  std::string quantize = "none";
  std::string qat = "none";
  std::vector<std::string> add_tokens = {};
  std::int64_t image_tokens = 0;
  void declare(KeyTable& keys);
};

struct LoraConfig {
  std::string kind = "lora";
  std::int64_t rank = 16;
  double alpha = 32;
  double dropout = 0;
  std::vector<std::string> targets;
  bool rank_stabilized = false;
  std::vector<std::string> train_tokens = {"auto"};
  double replay = 0;             // -1: the usual weight, where the model is an assistant and the data are chats
  std::int64_t expert_rank = 0;  // 0: rank / top_k, if the targets name the experts

  [[nodiscard]] bool is_none() const { return kind == "none"; }  // all weights are trained
  [[nodiscard]] bool is_dora() const { return kind == "dora"; }
  void declare(KeyTable& keys);
};

struct ResultConfig {
  bool merged_model = false;
  std::int64_t answers = 3;
  std::int64_t answer_tokens = 80;
  std::string dtype = "auto";
  void declare(KeyTable& keys);
};

// The defaults of a recipe that depend on its other settings. They are not keys.
struct FinetuneDefaults {
  double lora_lr = 5e-4;
  double full_lr = 2e-5;    // LoRA's rate would ruin a full fine-tune
  bool tunes_lora = false;  // a new LoRA run with AdamW takes the settings of benchmarks/README.md
  // Reads the base model's hidden size, on which the tuned learning rate depends. Empty: the rate is not resolved yet.
  std::function<std::int64_t()> hidden_size = {};
  // A new run holds out a tenth of the data, up to a cap, and one with the tuned settings takes eval.find_length. For recipes
  // that train on the loss and have a HeldOutEvaluator.
  bool finds_length = false;
  // Tells whether the base model has an adapter already. Empty: it has none.
  std::function<bool()> has_adapter = {};
  bool fits_sequence_length = false;  // the default training.seq_len follows the data
  bool tunes_full = false;            // full_lr suits the base model, so a full fine-tune takes eval.find_length too
};

struct FinetuneConfig : TrainConfig {
  BaseModelConfig model;
  LoraConfig adapter;
  ResultConfig result;
  EvaluatorConfig eval;
  std::int64_t extra_weight_bytes = 0;    // not a key: of a second model, for the memory plan
  std::int64_t extra_gathered_bytes = 0;  // not a key: of those, what it needs beside its shards; 0: it is never sharded
  FinetuneDefaults dependent_defaults;

  FinetuneConfig();  // with defaults for small sets of chats
  void declare(KeyTable& keys) override;
  std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<FinetuneConfig>(); }
  std::string model_name() const override { return model.path; }
  std::string result_name() const override { return adapter.is_none() || result.merged_model ? "model" : "adapter"; }
  std::string base_model() const override { return model.path; }
  double result_bytes(double parameters, double trained_parameters) const override;
  const LoraConfig* adapter_keys() const override { return &adapter; }
  void add_features(RunFeatures& features) const override;
  // The part of check() that differs between the recipes of finetune_recipes.h. Throws UsageError.
  virtual void check_recipe() const { refuse_pairs(dataset); }
  // Sets the recipe's own defaults, after the common ones.
  virtual void resolve_recipe(const KeyTable& /*keys*/, const EarlierRuns& /*earlier*/) {}
  virtual const GrpoSection* rollouts() const { return nullptr; }  // null: the recipe samples no completions for a reward
  virtual bool learns_preferences() const { return false; }
  virtual bool counts_pairs() const { return false; }  // a default step holds a number of pairs, instead of one sequence
  // Returns `eval` with the defaults that the recipe derives from its own keys.
  virtual EvaluatorConfig resolved_eval() const { return eval; }
  // Tells whether the gradient is a difference between similar responses, in which their rounding errors do not cancel.
  virtual bool subtracts_gradients() const { return false; }
};

// The config of `rhea finetune`: with the tuned LoRA defaults, and eval.find_length unless a length is given.
struct SftConfig : FinetuneConfig {
  SftConfig();
};

// Writes what resolve_settings() gives in typical cases into the table, for the help.
void describe_defaults(FinetuneConfig& config, KeyTable& keys);

// Checks that the values fit together. Throws UsageError naming the keys and numbers.
void check(const FinetuneConfig& config);
// The same, but dataset.path may be empty: for planning a run.
void check_plan(const FinetuneConfig& config);
// The part of it that rejects eval.find_length beside settings that fix the length or select the weights.
void check_find_length(const FinetuneConfig& config);

}  // namespace rhea
