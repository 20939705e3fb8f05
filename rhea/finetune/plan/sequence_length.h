// The default of training.seq_len for supervised fine-tuning and DPO, which follows the data.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/train/memory/memory_check.h"

namespace rhea {

// Raises a training.seq_len that was not given until the examples fit, within the model's context and the free memory of `place`
// (null: of this process). A run that resumes keeps its length. Several ranks could disagree about memory, so they keep the
// default. A small table gets a lower one instead (small_steps.h).
void fit_sequence_length(FinetuneConfig& config, const KeyTable& keys, const RunPlace* place = nullptr);

}  // namespace rhea
