// Which recipe's config a command line describes, for the commands that take any: `rhea validate` and `rhea data inspect`.
#pragma once

#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/shipped_files.h"
#include "rhea/ft/config/finetune_replica_config.h"

#include <algorithm>

namespace rhea::cli {

// Turns a leading CONFIG into "--config CONFIG". A command line may also consist of settings alone.
inline void name_leading_config(std::vector<std::string>& arguments) {
  const std::string& first = arguments.front();
  const bool is_setting = first.starts_with("--") || first.find('=') != std::string::npos;
  if (!is_setting || std::filesystem::is_regular_file(first)) {
    arguments.insert(arguments.begin(), "--config");
  }
}

// Returns the recipe that job.recipe=NAME or a key of its own section names, else that of a file, else finetune for model.path.
inline const FinetuneRecipe* find_finetuning(std::span<const std::string> files, std::span<const std::string> settings) {
  const FinetuneRecipe* found = nullptr;
  for (std::string_view setting : settings) {
    setting.remove_prefix(setting.starts_with("--") ? 2 : 0);
    constexpr std::string_view kKey = "job.recipe=";
    const bool names_section = setting.find('=') != std::string_view::npos;
    const std::string_view section = names_section ? setting.substr(0, setting.find('.')) : "";
    if (const auto* named = find_finetune_recipe(setting.starts_with(kKey) ? setting.substr(kKey.size()) : section)) {
      return named;
    }
    found = setting.starts_with("model.path") ? &finetune_recipes().front() : found;
  }
  for (const std::string& file : files) {
    if (const FinetuneRecipe* named = finetune_recipe_of(find_config(file))) {
      found = found == nullptr || found == &finetune_recipes().front() ? named : found;
    }
  }
  return found;
}

// Returns the keys of a built-in recipe's config. They skip what a user's recipe has added to the config that its run saved.
inline KeyTable builtin_keys(TrainConfig& config, std::vector<std::string> arguments) {
  KeyTable keys = key_table_of(config);
  for (const std::string& name : take_values(arguments, "--config")) {
    const std::filesystem::path file = find_config(name);
    const bool names_a_file = run_folder_of(file) && saved_command(file).find_first_of("./") != std::string::npos;
    if (names_a_file) {
      keys.allow_other_keys();
    }
  }
  return keys;
}

// Calls use(config) with the default config of the recipe that the arguments are for. Configs that extend FinetuneConfig are
// passed as a reference to it.
template <class Use>
void with_training_config(std::vector<std::string> arguments, const Use& use) {
  const std::vector<std::string> files = take_values(arguments, "--config");
  const auto any_file = [&](bool (*configures)(const std::filesystem::path&)) {
    return std::ranges::any_of(files, [&](const std::string& name) { return configures(find_config(name)); });
  };
  const auto any_setting = [&](std::string_view start) {
    return std::ranges::any_of(arguments, [start](const std::string& argument) { return argument.starts_with(start); });
  };
  if (const FinetuneRecipe* recipe = find_finetuning(files, arguments)) {
    const bool has_replicas = any_file(configures_replica_groups) || any_setting("fault_tolerance.");
    const std::unique_ptr<FinetuneConfig> config =
        has_replicas && recipe->name == "finetune" ? std::make_unique<FinetuneReplicaConfig>() : recipe->make_config();
    return use(*config);
  }
  if (any_file(configures_diloco) || any_setting("job.recipe=pretrain_diloco")) {
    return use(DilocoConfig());
  }
  return any_file(configures_replica_groups) || any_setting("job.recipe=pretrain_") ? use(FaultTolerantConfig())
                                                                                    : use(PretrainConfig());
}

}  // namespace rhea::cli
