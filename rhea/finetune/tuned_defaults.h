// LoRA defaults that depend on the base model. docs/performance.md has the measurements behind them.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/config/parse.h"

#include <cstdint>

namespace rhea {

// Returns AdamW's learning rate for a LoRA adapter on a model of this hidden size.
double lora_learning_rate(std::int64_t hidden_size);

// For the tuned keys that the user has not set, a run that resumes gets its saved values, and a new LoRA run with AdamW gets the
// tuned ones. Reads the base model's config for that. `keys` is the table that `config` was parsed through.
void apply_tuned_defaults(FinetuneConfig& config, KeyTable& keys);

// Parses and checks the arguments, then applies the tuned defaults.
bool parse_finetune_config(FinetuneConfig& config, const Program& program, int argc, char** argv);

}  // namespace rhea
