// The loss of a generated trainer. Its value does not depend on how a batch is split, even where it has collectives.
#pragma once

#include "tests/e2e/trainers/network.h"

#include <rhea/train/objectives/objective.h>

#include <map>
#include <span>

namespace trainers {

using Targets = std::map<std::int64_t, at::Tensor>;  // by the example's id

inline constexpr const char* kMetric = "size";

// Returns what the loop computes without gradients, before a step's passes; nothing unless the habits ask for it.
Targets compute_targets(const Habits& habits, Network& network, std::span<const Examples> microbatches, const Pass& pass);

rhea::ObjectiveSums evaluate(const Habits& habits, Network& network, const Examples& examples, const Pass& pass,
                             const Targets& targets);

// Returns a number from a pass without gradients over probe_examples().
double probe(const Habits& habits, Network& network);

}  // namespace trainers
