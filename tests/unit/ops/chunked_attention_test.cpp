#include "rhea/ops/device/chunked_attention.h"

#include "compare.h"
#include "rhea/ops/reference.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/stack.h>
#include <gtest/gtest.h>

namespace rhea::ops {
namespace {

// One row of documents of 9 tokens, and one with a window of 5.
TEST(ChunkedAttention, MatchesTheReferenceWithAnyChunkSize) {
  constexpr std::int64_t kKeys = 37;
  const at::Tensor position = at::arange(kKeys, at::kInt);
  const at::Tensor starts = at::stack({position - position.remainder(9), (position - 4).clamp_min(0)});
  for (const std::int64_t past : {0, 11}) {
    const std::vector inputs = {random_tensor({2, kKeys, 6, 8}, 1), random_tensor({2, kKeys, 2, 8}, 2),
                                random_tensor({2, kKeys, 2, 8}, 3)};
    const Op expected = [&](const auto& x) { return reference::causal_attention(x[0], x[1], x[2], starts).slice(1, past); };
    for (const std::int64_t scores : {1, 5000, 1 << 20}) {
      const Op chunked = [&](const auto& x) {
        return chunked_attention(x[0].slice(1, past), x[1], x[2], starts.slice(1, past), /*sinks=*/{}, scores);
      };
      expect_matches(chunked, expected, inputs, kFloatTolerance);
    }
  }
}

}  // namespace
}  // namespace rhea::ops
