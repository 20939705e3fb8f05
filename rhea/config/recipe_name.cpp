#include "rhea/config/recipe_name.h"

#include "rhea/config/file_readers.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/run_config.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"

namespace rhea {
namespace {

bool is_training_recipe(const std::string& name) {
  return find_finetune_recipe(name) != nullptr || name == "pretrain" || name.starts_with("pretrain_");
}

// Returns "dpo" for dpo_VARIANT; empty if the name is not a variant of a fine-tuning recipe.
std::string recipe_of_variant(const std::string& name) {
  const std::string recipe = name.substr(0, name.find('_'));
  return recipe != name && find_finetune_recipe(recipe) != nullptr ? recipe : "";
}

void require_known_recipe(const std::string& name) {
  if (const std::string recipe = recipe_of_variant(name); !recipe.empty()) {
    fail_usage("job.recipe = {}: write {:?}. The config's other sections then select the variant", name, recipe);
  }
  if (!name.empty() && !is_training_recipe(name)) {
    fail_usage("job.recipe: there is no training recipe {:?}; rhea ls lists them", name);
  }
}

}  // namespace

std::string declared_recipe(const std::filesystem::path& config) {
  return std::filesystem::is_regular_file(config) ? declared_recipe(load_config_file(config)) : "";
}

std::string declared_recipe(const ConfigFile& config) {
  JobConfig job;
  KeyTable keys;
  job.declare(keys);
  keys.allow_other_keys();
  try {
    read_config_file(keys, config);
  } catch (const UsageError&) {
    return {};  // the recipe reports it, with all of its keys to suggest from
  }
  require_known_recipe(job.recipe);
  return job.recipe;
}

void settle_recipe(KeyTable& keys, const std::string& program) {
  if (!keys.has_key("job.recipe")) {
    return;
  }
  std::string& recipe = *std::get<std::string*>(keys.require_key("job", "recipe", "").field);
  require_known_recipe(recipe);
  if (!is_training_recipe(program)) {
    return;
  }
  if (!recipe.empty() && find_finetune_recipe(recipe) != find_finetune_recipe(program)) {
    fail_usage("job.recipe = {0}, but this is the {1} recipe: use rhea run {0}", recipe, program);
  }
  recipe = program;
}

}  // namespace rhea
