// The configuration of the classifier recipe.
#pragma once

#include "rhea/config/finetune_config.h"

namespace rhea {

struct LabelPromptConfig {
  std::int64_t prompt_rows = 12;
  std::string prompt_file;

  void declare(KeyTable& keys);
};

// Nothing is trained by gradients, so it declares only the keys that choose the model, the table and the folder.
struct ClassifierConfig : FinetuneConfig {
  LabelPromptConfig classifier;

  ClassifierConfig();
  void declare(KeyTable& keys) override;
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<ClassifierConfig>(); }
  void check_recipe() const override;
};

}  // namespace rhea
