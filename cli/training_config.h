// Which recipe's config a command line describes, for the commands that take any: `rhea validate` and `rhea data inspect`.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/shipped_files.h"
#include "rhea/ft/config/fault_tolerant_config.h"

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

inline bool is_finetuning_setting(std::string_view argument) {
  argument.remove_prefix(argument.starts_with("--") ? 2 : 0);
  return argument.starts_with("model.path") || argument == "job.recipe=finetune";
}

// Calls use(config) with the default config of the recipe that the arguments are for.
template <class Use>
void with_training_config(std::vector<std::string> arguments, const Use& use) {
  const std::vector<std::string> files = take_values(arguments, "--config");
  const auto any_file = [&](bool (*configures)(const std::filesystem::path&)) {
    return std::ranges::any_of(files, [&](const std::string& name) { return configures(find_config(name)); });
  };
  if (any_file(configures_finetuning) || std::ranges::any_of(arguments, is_finetuning_setting)) {
    return use(FinetuneConfig());
  }
  const auto any_setting = [&](std::string_view start) {
    return std::ranges::any_of(arguments, [start](const std::string& argument) { return argument.starts_with(start); });
  };
  if (any_file(configures_diloco) || any_setting("job.recipe=pretrain_diloco")) {
    return use(DilocoConfig());
  }
  return any_file(configures_replica_groups) || any_setting("job.recipe=pretrain_") ? use(FaultTolerantConfig())
                                                                                    : use(PretrainConfig());
}

}  // namespace rhea::cli
