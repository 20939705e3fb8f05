#include "rhea/config/recipes/distill_config.h"

#include "rhea/config/rules/rules.h"
#include "rhea/core/error.h"

namespace rhea {

void DistillationConfig::declare(KeyTable& keys) {
  keys.section("distill", "The teacher and the distillation loss");
  keys.add("teacher", &teacher, "required: the model to imitate, in any form that model.path takes, with the same tokenizer", {},
           Saved::kPathOrName);
  keys.add("loss", &loss,
           "forward_kl: KL(teacher, student), which covers all that the teacher may say; reverse_kl: KL(student, teacher), "
           "which concentrates on its likeliest tokens",
           one_of({"forward_kl", "reverse_kl"}));
  keys.add("temperature", &temperature, "divides the logits of both models; a larger one gives unlikely tokens more weight",
           between(0.01, 100));
}

DistillConfig::DistillConfig() {
  job.recipe = "distill";
  dependent_defaults = {.lora_lr = 1e-3, .full_lr = 5e-5};
  optimizer.lr = dependent_defaults.lora_lr;
  optimizer.beta2 = 0.95;
}

void DistillConfig::declare(KeyTable& keys) {
  FinetuneConfig::declare(keys);
  distill.declare(keys);
}

void DistillConfig::check_recipe() const {
  check_rules(RunFeatures(*this), "rhea distill");
  refuse_pairs(dataset);
  if (distill.teacher.empty()) {
    fail_usage("distill.teacher is not set: name the model to imitate (distill.teacher=HuggingFaceTB/SmolLM2-360M-Instruct)");
  }
}

}  // namespace rhea
