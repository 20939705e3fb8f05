// The configuration of the grpo recipe.
#pragma once

#include "rhea/config/finetune_config.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

struct GrpoSection {
  std::vector<std::string> rewards = {"exact_match"};
  std::vector<double> reward_weights;
  std::string regex;
  std::string reward_command;
  double reward_timeout_seconds = 60;
  std::int64_t group_size = 8;
  std::int64_t max_new_tokens = 256;
  double temperature = 1;
  double beta = 0;
  std::string loss = "dapo";
  bool scale_rewards = true;
  std::int64_t rollout_batch_size = 64;
  std::int64_t save_completions_freq = 0;
  std::string reward_directory = ".";
  std::int64_t probe_size = 0;
  std::int64_t max_turns = 1;
  double turn_timeout_seconds = 60;
  void declare(KeyTable& keys);
  // Returns max_new_tokens, or the bound of the limit that the run measures.
  [[nodiscard]] std::int64_t longest_completion(std::int64_t seq_len) const {
    return max_new_tokens > 0 ? max_new_tokens : seq_len / 2;
  }
};

// A new run takes the defaults of post_training_defaults.cpp.
struct GrpoConfig : FinetuneConfig {
  GrpoSection grpo;

  GrpoConfig();
  void declare(KeyTable& keys) override;
  std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<GrpoConfig>(); }
  void check_recipe() const override;
  void resolve_recipe(const KeyTable& keys, const EarlierRuns& earlier) override;
  [[nodiscard]] const GrpoSection* rollouts() const override { return &grpo; }
  [[nodiscard]] UnshardedModels unsharded_models() const override;
  [[nodiscard]] EvaluatorConfig resolved_eval() const override;
  [[nodiscard]] bool subtracts_gradients() const override { return true; }
};

}  // namespace rhea
