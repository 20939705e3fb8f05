// How a GPU splits the tokens of a loss into blocks. Each block reads the whole head, and reads and writes its whole gradient.
#pragma once

#include "rhea/ops/weight.h"

#include <algorithm>
#include <cstdint>

namespace rhea::ops {

// The temporaries of a block.
inline constexpr std::int64_t kCrossEntropyBytesPerLogit = 8;
inline constexpr std::int64_t kKlBytesPerLogit = 24;

// Returns the tokens whose temporaries take about 1 GiB, or 2 GiB if the head is trained.
inline std::int64_t gpu_block_tokens(std::int64_t vocab, std::int64_t bytes_per_logit, bool trains_head) {
  const std::int64_t bytes = std::int64_t{trains_head ? 2 : 1} << 30;
  return std::clamp<std::int64_t>(bytes / (vocab * bytes_per_logit) / 128 * 128, 256, 4096);
}

// Returns the head without history. On a GPU it is converted to `dtype` once for all blocks.
inline Weight head_for_blocks(const Weight& head, at::ScalarType dtype) {
  Weight converted = head.detached();
  if (head.tensor.is_cuda() && !head.blocks) {
    converted.tensor = converted.tensor.to(dtype);
  }
  return converted;
}

}  // namespace rhea::ops
