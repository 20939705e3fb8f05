// The configuration of a recipe whose examples are not tokens (train/plan/indexed_plan.h). It has the keys of pre-training,
// without those of the model, the tokenizer, text and model parallelism. Derive from it to add your own, and override
// with_defaults().
#pragma once

#include "rhea/config/finetune_config.h"

namespace rhea {

struct IndexedConfig : TrainConfig {
  IndexedConfig();
  void declare(KeyTable& keys) override;
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<IndexedConfig>(); }
  [[nodiscard]] std::string model_name() const override { return "of the recipe"; }
  [[nodiscard]] bool is_indexed() const override { return true; }
};

// The same for a recipe that fine-tunes a pretrained model on such examples. It adds [model], [adapter], [result] and model
// parallelism. training.seq_len is the longest sequence that the objective gives the model.
struct IndexedFinetuneConfig : FinetuneConfig {
  IndexedFinetuneConfig();
  void declare(KeyTable& keys) override;
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<IndexedFinetuneConfig>(); }
  [[nodiscard]] bool is_indexed() const override { return true; }
};

}  // namespace rhea
