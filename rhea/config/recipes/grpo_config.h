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
};

// A new run takes the defaults of post_training_defaults.cpp.
struct GrpoConfig : FinetuneConfig {
  GrpoSection grpo;

  GrpoConfig();
  void declare(KeyTable& keys) override;
  std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<GrpoConfig>(); }
  void check_recipe() const override;
  [[nodiscard]] UnshardedModels unsharded_models() const override;
  [[nodiscard]] EvaluatorConfig resolved_eval() const override;
  [[nodiscard]] bool subtracts_gradients() const override { return true; }
  // Returns grpo.max_new_tokens, or the bound of the limit that the run measures.
  [[nodiscard]] std::int64_t longest_completion() const;
};

}  // namespace rhea
