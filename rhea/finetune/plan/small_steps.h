// A small table of short rows fills few sequences, and LoRA learns more from it in more and smaller steps.
#pragma once

#include "rhea/config/finetune_config.h"

namespace rhea {

// Lowers a default training.seq_len to about five rows, and a default learning rate by the square root of that factor. The result
// depends on no machine, and a run that loads a data position keeps its length. Returns whether the length was lowered.
bool shorten_steps_of_table(FinetuneConfig& config, const KeyTable& keys);

}  // namespace rhea
