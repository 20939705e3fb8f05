#include "rhea/config/finetune_recipes.h"

#include "rhea/config/recipe_name.h"
#include "rhea/config/recipes/distill_config.h"
#include "rhea/config/recipes/dpo_config.h"
#include "rhea/config/recipes/grpo_config.h"

#include <algorithm>
#include <array>
#include <string>

namespace rhea {
namespace {

template <class Config>
std::unique_ptr<FinetuneConfig> make_config() {
  return std::make_unique<Config>();
}

constexpr std::array kFinetuneRecipes = {
    FinetuneRecipe{"finetune", "fine-tune a pretrained model (LoRA or full)", make_config<FinetuneConfig>, 2e-5},
    FinetuneRecipe{"dpo", "train a model on preference pairs (DPO, IPO, SimPO or ORPO)", make_config<DpoConfig>, 2e-6},
    FinetuneRecipe{"distill", "train a model to imitate a teacher model (knowledge distillation)", make_config<DistillConfig>,
                   5e-5},
    FinetuneRecipe{"grpo", "train a model on rewards for its own completions (GRPO)", make_config<GrpoConfig>, 1e-6},
};

}  // namespace

std::span<const FinetuneRecipe> finetune_recipes() {
  return kFinetuneRecipes;
}

const FinetuneRecipe* find_finetune_recipe(std::string_view name) {
  const auto* found = std::ranges::find(kFinetuneRecipes, name, &FinetuneRecipe::name);
  return found == kFinetuneRecipes.end() ? nullptr : found;
}

const FinetuneRecipe* finetune_recipe_of(const std::filesystem::path& config) {
  if (const std::string declared = declared_recipe(config); !declared.empty()) {
    return find_finetune_recipe(declared);
  }
  for (const FinetuneRecipe& recipe : finetune_recipes().subspan(1)) {
    if (config_sets(config, std::string(recipe.name))) {
      return &recipe;
    }
  }
  return config_sets(config, "adapter") || config_sets(config, "model.path") ? &kFinetuneRecipes.front() : nullptr;
}

}  // namespace rhea
