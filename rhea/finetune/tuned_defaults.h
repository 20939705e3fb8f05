// Parses a fine-tuning config with the LoRA defaults that depend on the base model (config/recipes/finetune_defaults.cpp).
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/config/parse.h"

namespace rhea {

// Parses and checks the arguments, with the tuned defaults.
bool parse_finetune_config(FinetuneConfig& config, const Program& program, int argc, char** argv);

// Does what parse_config() does, and checks the settings before it reads the model and the data.
bool parse_config_for_data(FinetuneConfig& config, const Program& program, int argc, char** argv);

}  // namespace rhea
