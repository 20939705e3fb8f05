// Attention with sinks on each path of a CPU, against its definition in fp64.
#include "compare.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/chunk_attention.h"
#include "rhea/ops/paged_attention.h"
#include "rhea/ops/tree_attention.h"
#include "simulated_team.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

#include <cmath>
#include <limits>
#include <numeric>

namespace rhea::ops {
namespace {

using SinkInputs = std::vector<at::Tensor>;  // query, key, value and sinks
constexpr std::int64_t kSinkTokens = 170;

// The last two sinks take all and nothing, beyond the range of an fp32 exponential.
SinkInputs sink_inputs(at::ScalarType dtype, std::int64_t batch = 2, std::int64_t head_dim = 16) {
  return {random_tensor({batch, kSinkTokens, 6, head_dim}, 1, dtype), random_tensor({batch, kSinkTokens, 2, head_dim}, 2, dtype),
          random_tensor({batch, kSinkTokens, 2, head_dim}, 3, dtype), at::tensor({3.0F, -1.0F, 0.5F, 5.0F, 120.0F, -120.0F})};
}

// As in transformers: the sink is one more column of the scores, which is dropped after the softmax.
at::Tensor defined_with_sinks(const SinkInputs& x, const at::Tensor& visible) {
  const auto by_head = [](const at::Tensor& rows) { return rows.to(at::kDouble).repeat_interleave(3, 2).transpose(1, 2); };
  const at::Tensor products = x[0].to(at::kDouble).transpose(1, 2).matmul(by_head(x[1]).mT()) / std::sqrt(x[0].size(3));
  const at::Tensor scores = products.masked_fill(visible.logical_not(), -std::numeric_limits<double>::infinity());
  const at::Tensor sinks = x[3].to(at::kDouble).view({1, -1, 1, 1}).expand({scores.size(0), -1, kSinkTokens, 1});
  return at::cat({scores, sinks}, -1).softmax(-1).slice(-1, 0, -1).matmul(by_head(x[2])).transpose(1, 2);
}

// Returns [tokens]: a second document begins at token 37.
at::Tensor two_documents() {
  return at::arange(kSinkTokens, at::kInt).ge(37).to(at::kInt) * 37;
}

at::Tensor visible_from(const at::Tensor& starts, std::int64_t window) {
  const at::Tensor key = at::arange(kSinkTokens, at::kInt);
  const at::Tensor back = key.unsqueeze(1) - key;
  return back.ge(0).logical_and(back.lt(window > 0 ? window : kSinkTokens)).logical_and(key.ge(starts.unsqueeze(1)));
}

// As for attention without sinks: the exponential magnifies the rounding of the scores. fp16 takes the path without kernels.
double sink_tolerance(at::ScalarType dtype) {
  return 3 * (dtype == at::kFloat ? kFloatTolerance : kBFloat16Tolerance);
}

TEST(Sinks, CausalAndChunkAttentionMatchTheDefinition) {
  const at::Tensor starts = two_documents().repeat({2, 1});
  for (const std::int64_t window : {0, 20}) {
    const Op whole = [&](const SinkInputs& x) { return causal_attention(x[0], x[1], x[2], starts, window, x[3]); };
    const Op chunk = [&](const SinkInputs& x) { return chunk_attention(x[0].slice(1, 90), x[1], x[2], starts, window, x[3]); };
    const Op plain = [&](const SinkInputs& x) { return defined_with_sinks(x, visible_from(starts[0], window)); };
    const Op plain_chunk = [&](const SinkInputs& x) { return plain(x).slice(1, 90); };
    for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16, at::kHalf}) {
      expect_matches(whole, plain, sink_inputs(dtype), sink_tolerance(dtype));
      expect_matches(chunk, plain_chunk, sink_inputs(dtype), sink_tolerance(dtype));
    }
    expect_same_bits(whole, sink_inputs(at::kFloat));
  }
}

// Tokens 100 and later continue token 29.
TEST(Sinks, TreeAttentionMatchesTheDefinition) {
  std::vector<std::int32_t> parents(kSinkTokens);
  std::iota(parents.begin(), parents.end(), -1);
  parents[100] = 29;
  const at::Tensor visible = visible_from(at::zeros({kSinkTokens}, at::kInt), /*window=*/0);
  visible.slice(0, 100).slice(1, 30, 100).fill_(false);
  const Op tree = [&](const SinkInputs& x) { return tree_attention(x[0], x[1], x[2], parents, /*window=*/0, nullptr, x[3]); };
  const Op plain = [&](const SinkInputs& x) { return defined_with_sinks(x, visible); };
  expect_matches(tree, plain, sink_inputs(at::kFloat, /*batch=*/1), sink_tolerance(at::kFloat));
  expect_error([&] { tree(sink_inputs(at::kHalf, /*batch=*/1)); }, "sinks need fp32 or bf16");
}

void expect_decoding_with_sinks(const SinkInputs& x, std::int64_t window) {
  const at::Tensor exact = defined_with_sinks(x, visible_from(at::zeros({kSinkTokens}, at::kInt), window));
  const at::Tensor prefilled = causal_attention(x[0], x[1], x[2], {}, window, x[3])[0];
  std::vector<std::int32_t> slots(kSinkTokens);
  std::iota(slots.begin(), slots.end(), 0);
  for (const auto& [begin, end] : {std::pair(0, 1), {3, 20}, {100, 160}, {169, 170}}) {
    const cpu::SimulatedTeam team(1 + (begin % 7));
    const at::Tensor query = x[0].slice(1, begin, end).contiguous();
    const PagedSegment segment{.first_query = 0, .queries = end - begin, .slots = std::span(slots).first(end)};
    const at::Tensor paged = paged_attention(query[0], x[1][0], x[2][0], {&segment, 1}, window, nullptr, x[3]);
    EXPECT_TRUE(paged.equal(prefilled.slice(0, begin, end))) << begin << ", window " << window;
    const at::Tensor cached = cached_attention(query, x[1].slice(1, 0, end), x[2].slice(1, 0, end), window, x[3]);
    EXPECT_LE(relative_error(cached, exact.slice(1, begin, end)), sink_tolerance(at::kFloat)) << begin << ", window " << window;
  }
}

// No token kernel takes heads of 24.
TEST(Sinks, DecodingHasTheBitsOfAPrefill) {
  for (const std::int64_t window : {0, 20}) {
    for (const std::int64_t head_dim : {64, 24}) {
      on_each_instruction_set([&] { expect_decoding_with_sinks(sink_inputs(at::kFloat, /*batch=*/2, head_dim), window); });
    }
  }
}

TEST(Sinks, NeedOneForEachHead) {
  const SinkInputs x = sink_inputs(at::kFloat);
  expect_error([&] { causal_attention(x[0], x[1], x[2], {}, 0, x[3].slice(0, 1)); }, "expected sinks [6] in fp32, got [5]");
}

}  // namespace
}  // namespace rhea::ops
