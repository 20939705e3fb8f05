// Lets `rhea eval` read the data and build the prompts as the runs that it scores did.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/pretrained/pretrained.h"

#include <filesystem>
#include <vector>

namespace rhea {

bool is_finetune_run(const std::filesystem::path& folder);

// Returns the config for each of eval.models.
std::vector<EvalConfig> config_of_each_model(EvalConfig config);

// Gives all models the generation settings of the first run on prompts, if there is one.
void adopt_scoring_of_prompts(std::vector<EvalConfig>& configs);

// Returns `config` with the prompt settings for the model `own`, which is one of `all`.
EvalConfig with_prompt_of_finetune(EvalConfig config, const Pretrained& own, const std::vector<Pretrained>& all);

}  // namespace rhea
