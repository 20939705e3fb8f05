// The recipes that train a pretrained model. Their table gives each its command, help, documentation and run folder format.
//
// A recipe's config extends FinetuneConfig. It sets job.recipe and its defaults in its constructor, overrides with_defaults()
// and check_recipe(), and declares its own keys last, in a section with the recipe's name.
#pragma once

#include "rhea/config/finetune_config.h"

#include <filesystem>
#include <memory>
#include <span>
#include <string_view>

namespace rhea {

struct ConfigFile;

struct FinetuneRecipe {
  std::string_view name;
  std::string_view summary;
  std::unique_ptr<FinetuneConfig> (*make_config)();
};

// The first is finetune.
std::span<const FinetuneRecipe> finetune_recipes();

// Returns null if there is none of that name.
const FinetuneRecipe* find_finetune_recipe(std::string_view name);

// Returns the recipe that the file names in job.recipe or, without that key, by its sections. Null: the file configures something
// else.
const FinetuneRecipe* finetune_recipe_of(const ConfigFile& config);

}  // namespace rhea
