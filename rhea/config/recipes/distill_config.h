// The configuration of the distill recipe.
#pragma once

#include "rhea/config/finetune_config.h"

#include <memory>
#include <string>

namespace rhea {

struct DistillationConfig {
  std::string teacher;
  std::string loss = "forward_kl";
  double temperature = 1;
  void declare(KeyTable& keys);
};

struct DistillConfig : FinetuneConfig {
  DistillationConfig distill;

  DistillConfig();
  void declare(KeyTable& keys) override;
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<DistillConfig>(); }
  void check_recipe() const override;
  [[nodiscard]] std::string teacher() const override { return distill.teacher; }
};

}  // namespace rhea
