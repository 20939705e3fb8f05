// Makes an optimizer give the same updates under FSDP as on one rank.
//
// Elementwise rules update each rank's shard in place. Any other rule needs full matrices: ranks take one matrix each, gather
// its weight, gradient and state, apply the rule, and scatter the results. State stays sharded between steps.
#pragma once

#include "rhea/optim/optimizer.h"
#include "rhea/parallel/layout.h"

namespace rhea {

// Call it on all ranks before the first step; Checkpointer::load() does. Optimizer::step() may then be a collective on
// layout.shards, and needs gradients for the same parameters on all ranks. Does nothing without FSDP, or a second time.
// Throws UsageError for a rule that is neither shardable nor per parameter.
void shard_optimizer(Optimizer& optimizer, const Model& model, const Layout& layout);

}  // namespace rhea
