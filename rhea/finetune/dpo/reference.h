// The reference of DPO and IPO: the log-probability of each response under the starting model, its adapter included.
//
// They are computed before the first step, so the reference model takes no memory during training, and are cached in
// dataset.cache_folder. The file's name is a hash of the model's weights, config, precision and output on a probe, and each entry
// is keyed by the tokens that it was computed from. So a resumed run sees the same values, and a changed input never does.
#pragma once

#include "rhea/finetune/dpo/logprob_cache.h"

namespace rhea {

struct DpoConfig;
struct Pretrained;
struct Provenance;
struct RunContext;

// Returns them by PackedSequence::key, for the validation set and the pairs that the remaining steps will see; nothing for a loss
// without a reference. A collective. A signal sets Progress::stopped, and keeps what has been computed in the cache.
LogprobTable compute_reference_logprobs(const DpoConfig& config, const Pretrained& base, const Provenance& plan, RunContext& run);

}  // namespace rhea
