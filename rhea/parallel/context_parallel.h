// Context parallelism with all-gathered keys and values, as in Llama 3 (arXiv 2407.21783, section 3.3.2).
//
// Each sequence is cut into 2n chunks, and rank r of n gets chunks r and 2n - 1 - r, so that all do equal work under a causal
// mask. A query attends to the same keys as in one process, so document masks and sliding windows stay exact.
#pragma once

namespace rhea {

class Model;
class ProcessGroup;

// Adds the hooks. The group lives as long as the model.
void apply_context_parallel(Model& model, ProcessGroup& group);

}  // namespace rhea
