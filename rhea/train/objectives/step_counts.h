// The bookkeeping of a step that training and validation share.
#pragma once

#include "rhea/train/gradients.h"

#include <span>
#include <vector>

namespace rhea {

struct GlobalCounts {
  std::vector<std::int64_t> items;  // of each microbatch
  // The microbatches that have items or labels on any rank, since an example may add to the loss without being an item.
  std::vector<const Microbatch*> needed;
  double weight = 0;  // of all labels; 0 without weights
  bool are_tags_equal = true;
};

// Sums over the ranks in one all-reduce, which is the same whatever the microbatches hold. It also compares the ranks' tags.
GlobalCounts count_globally(const Objective& objective, std::span<const Microbatch> microbatches, ProcessGroup& ranks,
                            std::uint16_t tag = 0);

// Returns this rank's tokens and items, with a loss and metrics of zero.
StepLosses count_step(const Objective& objective, std::span<const Microbatch> microbatches, at::Device device);

// Of ranks that worked on the same microbatches, leaves the sums and counts with one and zeros with the others, so that they can
// be added over all ranks. computed_tokens is shared evenly, for throughput per rank.
void report_once(StepLosses& losses, const Layout& layout);

// Tells whether it is the cross entropy that an Objective begins as.
bool is_default_objective(const Objective& objective);

}  // namespace rhea
