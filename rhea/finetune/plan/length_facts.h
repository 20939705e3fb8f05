// Measures what the default of training.seq_len depends on: the examples and the memory.
#pragma once

#include "rhea/config/spec/resolve.h"
#include "rhea/train/memory/memory_check.h"

namespace rhea {

// Several ranks decide before they meet, so they go by the size of their memory instead of what is free.
RunPlace place_for_length(int ranks, int ranks_here, at::Device device);

RunPlace place_of_this_process(const TrainConfig& config);

// `place`: null for this process. Both must outlive the result.
LengthFacts length_facts(FinetuneConfig& config, const RunPlace* place);

}  // namespace rhea
