// Finds the examples of a task that repeat an input, for the statistics of metrics/clusters.h.
#pragma once

#include "rhea/eval/scores/statistics.h"

namespace rhea {

// Closes the gaps between the numbers.
std::vector<std::int64_t> renumbered(std::vector<std::int64_t> inputs);

// Numbers the distinct inputs in their order. Chats must also have the same reference, since one prompt may ask for many poems.
// Pairs need not, since those of one prompt usually rank the same few responses.
std::vector<std::int64_t> number_inputs(const Task& task);

// Does the same with one number for all responses of a chat, but returns none unless repeats cost a tenth of the evidence.
std::vector<std::int64_t> repeated_inputs(const Task& task);

// Gives the metrics a deviation per input, and fractions their interval. Does nothing without `inputs`.
void count_by_input(std::span<Metric> metrics, std::span<const std::int64_t> inputs);

}  // namespace rhea
