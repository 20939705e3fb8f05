// The sequences in a microbatch of packed preference pairs: chosen and rejected alternate, and a pair lies in one row.
#pragma once

#include "rhea/train/microbatch.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

// A prompt and a response.
struct PackedSequence {
  std::int64_t begin = 0, length = 0;  // in the flattened microbatch, up to the last target
  std::int64_t targets = 0;
  std::uint64_t key = 0;  // a hash of its tokens and labels
};

// Throws Error if the microbatch does not come from a loader of pairs.
std::vector<PackedSequence> find_sequences(const Microbatch& batch);

// Sums values [batch, seq] over each sequence, into [sequences] fp64 with gradients. There must be a sequence.
at::Tensor sum_by_sequence(const at::Tensor& values, std::span<const PackedSequence> sequences);

}  // namespace rhea
