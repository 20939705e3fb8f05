// The configuration of the dpo recipe.
#pragma once

#include "rhea/config/finetune_config.h"

#include <memory>
#include <string>

namespace rhea {

struct PreferenceLossConfig {
  std::string loss = "sigmoid";
  double beta = 0;  // 0: the default of the loss
  double simpo_gamma = 0.5;
  void declare(KeyTable& keys);

  [[nodiscard]] double resolved_beta() const;
  [[nodiscard]] bool needs_reference() const { return loss == "sigmoid" || loss == "ipo" || is_supervised(); }
  [[nodiscard]] bool is_supervised() const { return loss == "sigmoid_sft"; }
};

// A new run takes dpo.loss=sigmoid_sft, with the defaults of post_training_defaults.cpp.
struct DpoConfig : FinetuneConfig {
  PreferenceLossConfig dpo;

  DpoConfig();
  void declare(KeyTable& keys) override;
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<DpoConfig>(); }
  void check_recipe() const override;
  void resolve_recipe(const KeyTable& keys, const EarlierRuns& earlier) override;
  [[nodiscard]] bool learns_preferences() const override { return true; }
  [[nodiscard]] bool counts_pairs() const override { return dpo.is_supervised(); }
  [[nodiscard]] UnshardedModels unsharded_models() const override;
  [[nodiscard]] bool subtracts_gradients() const override { return true; }
};

}  // namespace rhea
