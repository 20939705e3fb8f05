#include "rhea/config/finetune_recipes.h"

#include "rhea/config/file_readers.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/recipes/classifier_config.h"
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

}  // namespace

std::span<const FinetuneRecipe> finetune_recipes() {
  static const std::array recipes = {
      FinetuneRecipe{"finetune", "fine-tune a pretrained model (LoRA or full)", make_config<SftConfig>},
      FinetuneRecipe{"dpo", "train a model on preference pairs (DPO, IPO, SimPO or ORPO)", make_config<DpoConfig>},
      FinetuneRecipe{"distill", "train a model to imitate a teacher model (knowledge distillation)", make_config<DistillConfig>},
      FinetuneRecipe{"grpo", "train a model on rewards for its own completions (GRPO)", make_config<GrpoConfig>},
      FinetuneRecipe{"classifier", "fit a classifier on a frozen model, for one column of labels", make_config<ClassifierConfig>},
  };
  return recipes;
}

const FinetuneRecipe* find_finetune_recipe(std::string_view name) {
  const auto found = std::ranges::find(finetune_recipes(), name, &FinetuneRecipe::name);
  return found == finetune_recipes().end() ? nullptr : &*found;
}

const FinetuneRecipe* finetune_recipe_of(const ConfigFile& config) {
  if (const std::string declared = declared_recipe(config); !declared.empty()) {
    return find_finetune_recipe(declared);
  }
  const std::set<std::string> names = read_config_names(config);
  for (const FinetuneRecipe& recipe : finetune_recipes().subspan(1)) {
    if (names.contains(std::string(recipe.name))) {
      return &recipe;
    }
  }
  return names.contains("adapter") || names.contains("model.path") ? &finetune_recipes().front() : nullptr;
}

}  // namespace rhea
