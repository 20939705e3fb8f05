// Lets `rhea eval` read the data and build the prompts as the runs that it scores did.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/pretrained/description.h"

#include <optional>
#include <vector>

namespace rhea {

// Tells whether [task] makes the examples, instead of dataset.format.
bool has_task_templates(const EvalConfig& config);

// Returns how a run would read the data; nothing for another model, or if it cannot.
std::optional<EvalConfig> config_of_run(const std::string& run, const Description& trained, EvalConfig config);

// Returns the config for each of eval.models.
std::vector<EvalConfig> config_of_each_model(EvalConfig config, const std::vector<Description>& descriptions);

// Returns `config` with the prompt settings for the model `own`, which is one of `all`.
EvalConfig with_prompt_of_finetune(EvalConfig config, const Pretrained& own, const std::vector<Pretrained>& all);

// Returns the files whose readers limit those of the results and saved replies: the data, or else the runs that hold it out.
std::vector<std::filesystem::path> private_inputs_of(const EvalConfig& config);

}  // namespace rhea
