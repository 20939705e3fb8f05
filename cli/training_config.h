// Which recipe's config a command line describes, for the commands that take any: `rhea validate` and `rhea data inspect`.
#pragma once

#include "cli/replica_recipes.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/recipes/classifier_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/shipped_files.h"
#include "rhea/ft/config/finetune_replica_config.h"

#include <algorithm>

namespace rhea::cli {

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
    if (const FinetuneRecipe* named = finetune_recipe_of(load_config_file(find_config(file)))) {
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
    const bool names_a_file =
        run_folder_of(file) && saved_command(load_config_file(file)).find_first_of("./") != std::string::npos;
    if (names_a_file) {
      keys.allow_other_keys();
    }
  }
  return keys;
}

// Returns the name of the recipe that config files and settings are for: that of job.recipe, or the one that their keys imply.
inline std::string recipe_of_settings(std::span<const std::string> files, std::span<const std::string> settings) {
  std::string declared;
  std::set<std::string> names;  // of sections and keys
  for (const std::string& name : files) {
    const ConfigFile file = load_config_file(find_config(name));
    names.merge(read_config_names(file));
    if (const std::string recipe = declared_recipe(file); !recipe.empty()) {
      declared = recipe;
    }
  }
  for (std::string_view setting : settings) {
    setting.remove_prefix(setting.starts_with("--") ? 2 : 0);
    names.emplace(setting.substr(0, setting.find('.')));
    names.emplace(setting.substr(0, setting.find('=')));
    if (setting.starts_with("job.recipe=")) {
      declared = setting.substr(setting.find('=') + 1);
    }
  }
  const bool has_replicas = names.contains("fault_tolerance");
  if (const FinetuneRecipe* recipe = find_finetuning(files, settings)) {
    return std::string(recipe->name) + (has_replicas ? "_fault_tolerant" : "");
  }
  if (!declared.empty() && !(declared == "pretrain" && has_replicas)) {
    return declared;
  }
  if (has_replicas) {
    return names.contains("fault_tolerance.sync_steps") ? "pretrain_diloco" : "pretrain_fault_tolerant";
  }
  return names.contains("task") || names.contains("eval.models") ? "eval" : "pretrain";
}

// Takes a leading word out of the arguments, unless it is an option or begins a setting.
inline std::string take_recipe_name(std::vector<std::string>& arguments) {
  if (arguments.empty() || arguments.front().find_first_of("-.=") != std::string::npos) {
    return {};
  }
  std::string name = std::move(arguments.front());
  arguments.erase(arguments.begin());
  return name;
}

// Parses and checks the arguments as their recipe does, and calls use(config, keys). They may begin with the recipe's name.
template <class Use>
void with_training_config(const Program& program, std::vector<std::string> arguments, const Use& use) {
  const std::string named = take_recipe_name(arguments);
  std::vector<std::string> settings = arguments;
  const std::vector<std::string> files = take_values(settings, "--config");
  const std::string name = named.empty() ? recipe_of_settings(files, settings) : named;
  const auto parse = [&](auto&& config) {
    KeyTable keys = builtin_keys(config, arguments);
    if (parse_arguments(keys, program, arguments)) {
      settle_recipe(keys, name);
      check_plan(config);
      use(config, keys);
    }
  };
  if (name == "classifier") {
    parse(ClassifierConfig());
  } else if (const FinetuneRecipe* recipe = find_finetune_recipe(name)) {
    parse(*recipe->make_config());
  } else if (name == "finetune_fault_tolerant") {
    parse(FinetuneReplicaConfig());
  } else if (name == "dpo_fault_tolerant") {
    parse(DpoReplicaConfig());
  } else if (name == "distill_fault_tolerant") {
    parse(DistillReplicaConfig());
  } else if (name == "grpo_fault_tolerant") {
    parse(GrpoReplicaConfig());
  } else if (name == "pretrain_diloco") {
    parse(DilocoConfig());
  } else if (name.starts_with("pretrain_")) {
    parse(FaultTolerantConfig());
  } else {
    parse(PretrainConfig());
  }
}

}  // namespace rhea::cli
