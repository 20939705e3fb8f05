// Compares each op's GPU code, run on the mock, with the CPU kernels in fp32: outputs and all gradients.
#include "rhea/ops/activation.h"
#include "rhea/ops/adamw/adamw_step.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/chunk_attention.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/grouped_matmul.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/kernels/launch.h"
#include "rhea/ops/device/self_check.h"
#include "rhea/ops/experts/gated.h"
#include "rhea/ops/fp32_linear.h"
#include "rhea/ops/grouped_linear.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/norm.h"
#include "rhea/ops/paged_attention.h"
#include "rhea/ops/recurrent/causal_conv.h"
#include "rhea/ops/recurrent/delta_rule.h"
#include "rhea/ops/rotary_embedding.h"
#include "rhea/ops/tree_attention.h"
#include "rhea/optim/clip.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/randint.h>
#include <ATen/ops/randn.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

namespace rhea::ops {
namespace {

using Tensors = std::vector<at::Tensor>;
using Shapes = std::vector<std::vector<std::int64_t>>;
using Op = std::function<at::Tensor(const Tensors&)>;
const at::Device kGpu(at::kCUDA, 0);

// Returns the output and the gradients. The first `activations` inputs get `dtype`; the others are fp32 weights.
Tensors run_op(const Op& op, const Tensors& values, std::size_t activations, at::Device device, at::ScalarType dtype) {
  Tensors inputs;
  for (const at::Tensor& value : values) {
    inputs.push_back(value.clone().to(device, inputs.size() < activations ? dtype : at::kFloat).requires_grad_());
  }
  const at::Tensor output = op(inputs);
  output.backward(check_values("grad", output.sizes()).to(output.options()));
  Tensors results = {output.detach()};
  for (const at::Tensor& input : inputs) {
    results.push_back(input.grad());
  }
  return results;
}

class GpuOps : public testing::TestWithParam<at::ScalarType> {
 protected:
  // A few roundings of 2^-9, 2^-12 or 2^-24 each.
  static double tolerance() {
    switch (GetParam()) {
      case at::kBFloat16: return 1e-2;
      case at::kHalf: return 1.5e-3;
      default: return 5e-6;
    }
  }

  static void expect_like_cpu(const Shapes& activations, const Shapes& weights, const Op& op) {
    Tensors values;
    for (const auto& shape : activations) {
      values.push_back(at::randn(shape).to(GetParam()).to(at::kFloat));
    }
    for (const auto& shape : weights) {
      values.push_back(at::randn(shape) / std::sqrt(shape.back()));
    }
    const Tensors found = run_op(op, values, activations.size(), kGpu, GetParam());
    const Tensors expected = run_op(op, values, activations.size(), at::kCPU, at::kFloat);
    for (std::size_t i = 0; i < expected.size(); ++i) {
      ASSERT_EQ(found[i].sizes(), expected[i].sizes());
      EXPECT_LE(relative_difference(found[i], expected[i]), tolerance()) << "result " << i;
    }
  }

  static bool is_fused(const Fusion& fusion) { return can_fuse(fusion, at::TensorOptions(GetParam()).device(kGpu)); }
};

at::Tensor starts_every(std::int64_t length, const at::Tensor& like) {
  const at::Tensor position = at::arange(like.size(1), at::kInt).repeat({like.size(0), 1});
  return to_device(position - position.remainder(length), like.device());
}

TEST_P(GpuOps, GroupedLinear) {
  for (const std::vector<std::int64_t>& counts : Shapes{{5, 1, 9, 6}, {0, 20, 0, 1}}) {
    expect_like_cpu({{21, 40}}, {{4, 24, 40}}, [&counts](const Tensors& x) {
      const bool has_kernel = x[0].scalar_type() == at::kBFloat16 && compute_capability(0) == 90;
      EXPECT_EQ(has_grouped_matmul(x[0], x[1]), has_kernel);
      return grouped_linear(x[0], x[1], counts);
    });
  }
}

TEST_P(GpuOps, Norms) {
  expect_like_cpu({{2, 9, 40}}, {{40}}, [](const Tensors& x) { return rms_norm(x[0], x[1], 1e-3).tensor; });
  expect_like_cpu({{2, 9, 40}}, {{40}, {40}}, [](const Tensors& x) { return layer_norm(x[0], x[1], x[2], 1e-3).tensor; });
}

TEST_P(GpuOps, Swiglu) {
  ASSERT_TRUE(is_fused(kSwigluFusion));
  for (const double range : {1, 128}) {
    expect_like_cpu({{9, 40}, {9, 40}}, {}, [=](const Tensors& x) { return swiglu(x[0] * range, x[1]).tensor; });
  }
}

TEST_P(GpuOps, ClampedSwiglu) {
  expect_like_cpu({{9, 40}, {9, 40}}, {}, [](const Tensors& x) { return clamped_swiglu(x[0] * 4, x[1] * 4).tensor; });
}

TEST_P(GpuOps, Rope) {
  for (const RopeLayout layout : {RopeLayout::kNeighbours, RopeLayout::kHalves}) {
    for (const std::int64_t rotated : {16, 4}) {
      expect_like_cpu({{2, 9, 3, 16}}, {}, [=](const Tensors& x) {
        const auto tables = rope_tables(16, 20, {.theta = 10, .rotated = rotated, .magnitude = 1.5});
        const at::Tensor cos = std::get<0>(tables).to(x[0].device());
        const at::Tensor sin = std::get<1>(tables).to(x[0].device());
        return at::cat({rotary_embedding(x[0], cos, sin, {}, 7, layout),
                        rotary_embedding(x[0], cos, sin, starts_every(4, x[0]), 0, layout),
                        rotary_embedding_at(x[0], cos, sin, starts_every(2, x[0]), layout)});
      });
    }
  }
}

TEST_P(GpuOps, LoraWithBiasAndDropout) {
  ASSERT_TRUE(is_fused(kDropoutFusion));
  for (const double probability : {0.0, 0.3}) {
    for (const std::int64_t in : {40, 33}) {  // an odd width takes the fallback
      expect_like_cpu({{2, 9, in}}, {{24, in}, {24}, {4, in}, {24, 4}}, [=](const Tensors& x) {
        const LowRank lora{.down = x[3], .up = x[4], .scale = 1.7, .dropout = {probability, {5, ~std::uint64_t{40}}}};
        return linear(x[0], x[1], x[2], &lora);
      });
    }
  }
}

// Random bytes have subnormal, infinite and NaN scales too.
TEST_P(GpuOps, DequantizesBitwiseLikeTheCpu) {
  ASSERT_TRUE(is_fused(kDequantizeFusion));
  using enum GgmlType;
  for (const GgmlType type : {kQ4_0, kQ4_1, kQ5_0, kQ5_1, kQ8_0, kQ4_K, kQ5_K, kQ6_K, kMXFP4}) {
    const at::Tensor bytes = at::randint(256, {100, 3 * ggml_block(type).bytes}, at::kByte);
    const at::Tensor expected = Weight(bytes, type).unpacked(at::kFloat).to(GetParam());
    const at::Tensor found = Weight(bytes.to(kGpu), type).unpacked(GetParam()).cpu();
    EXPECT_TRUE(found.nan_to_num(7, 7, 7).equal(expected.nan_to_num(7, 7, 7))) << ggml_block(type).name;
  }
}

TEST_P(GpuOps, LossOverSeveralBlocks) {
  constexpr std::int64_t kTokens = 5000;
  const at::Tensor ids = at::randint(51, {kTokens}, at::kLong);
  const at::Tensor labels = ids.masked_fill(ids < 3, -100);
  for (const double cap : {0, 2}) {
    const auto head = [cap](const Tensors& x) {
      Weight weight(x[1]);
      weight.logit_softcap = cap;
      return weight;
    };
    expect_like_cpu({{kTokens, 8}}, {{51, 8}},
                    [&](const Tensors& x) { return linear_cross_entropy(x[0], head(x), to_device(labels, x[0].device())); });
    expect_like_cpu({{kTokens, 8}}, {{51, 8}},
                    [&](const Tensors& x) { return token_logprobs(x[0], head(x), to_device(labels, x[0].device())); });
  }
}

TEST_P(GpuOps, LogitsAreNotRounded) {
  const at::Tensor x = at::randn({3, 40}).to(GetParam());
  const at::Tensor head = at::randn({50, 40}).to(GetParam());
  EXPECT_LE(relative_difference(fp32_linear(x.to(kGpu), head.to(kGpu)), x.to(at::kDouble).mm(head.to(at::kDouble).t())), 1e-6);
}

// Returns a random forest in depth-first order.
std::vector<std::int32_t> random_parents(std::int32_t tokens, std::int64_t chain) {
  std::vector<std::int32_t> parents;
  for (std::int32_t token = 0; token < tokens; ++token) {
    std::int32_t parent = token - 1;
    for (int back = token % chain == 0 ? at::randint(1, 2 * chain, {}).item<int>() : 0; back > 0 && parent >= 0; --back) {
      parent = parents[parent];
    }
    parents.push_back(parent);
  }
  return parents;
}

TEST_P(GpuOps, AttentionWithAndWithoutSharedPrefixes) {
  const std::vector<std::int32_t> parents = random_parents(90, 7);
  for (const std::int64_t head_dim : {16, 12}) {  // no kernel takes 12
    for (const std::int64_t window : {0, 5, 90}) {
      const Shapes shapes = {{1, 90, 4, head_dim}, {1, 90, 2, head_dim}, {1, 90, 2, head_dim}};
      expect_like_cpu(shapes, {}, [&](const Tensors& x) { return tree_attention(x[0], x[1], x[2], parents, window); });
      expect_like_cpu(shapes, {}, [&](const Tensors& x) {
        return causal_attention(x[0], x[1], x[2], starts_every(13, x[0]), window) +
               causal_attention(x[0], x[1], x[2], starts_every(1, x[0]), window);
      });
      const LayerCheck cache{.dtype = GetParam(), .head_dim = head_dim, .window = window};
      EXPECT_LE(compare_cached_attention(kGpu, cache).error, tolerance());
      EXPECT_LE(compare_paged_attention(kGpu, cache).error, tolerance());
    }
  }
}

TEST_P(GpuOps, AttentionWithSinks) {
  const std::vector<std::int32_t> parents = random_parents(90, 7);
  for (const std::int64_t head_dim : {16, 12}) {
    for (const std::int64_t window : {0, 5}) {
      const Shapes shapes = {{1, 90, 4, head_dim}, {1, 90, 2, head_dim}, {1, 90, 2, head_dim}};
      expect_like_cpu(shapes, {{4}}, [&](const Tensors& x) {
        const at::Tensor starts = starts_every(13, x[0]), sinks = 4 * x[3];
        return at::cat({tree_attention(x[0], x[1], x[2], parents, window, nullptr, sinks),
                        causal_attention(x[0], x[1], x[2], starts, window, sinks),
                        chunk_attention(x[0].slice(1, 60), x[1], x[2], starts, window, sinks)},
                       1);
      });
    }
  }
}

// Decodes in place from the long cache, and with libtorch's kernels from the short one.
TEST_P(GpuOps, DecodingWithSinks) {
  const at::Tensor slots = at::randint(900, {1100}, at::kInt), sinks = at::randn({6}) * 2 + 5;
  const Tensors x = {at::randn({5, 6, 16}).to(GetParam()), at::randn({900, 2, 16}).to(GetParam()),
                     at::randn({900, 2, 16}).to(GetParam())};
  for (const auto& [length, last_queries, window] : {std::array{1100, 3, 0}, {40, 1, 0}, {40, 3, 0}, {40, 3, 7}}) {
    const std::span all(slots.const_data_ptr<std::int32_t>(), length);
    const std::vector<PagedSegment> segments = {{0, 1, all}, {1, 1, all.subspan(1)}, {2, last_queries, all.last(20)}};
    const auto attend = [&, queries = 2 + last_queries, window = window](const at::TensorOptions& options) {
      return paged_attention(x[0].slice(0, 0, queries).to(options), x[1].to(options), x[2].to(options), segments, window, nullptr,
                             sinks.to(options.device()));
    };
    EXPECT_LE(relative_difference(attend(at::TensorOptions(GetParam()).device(kGpu)), attend(at::kFloat)), tolerance()) << length;
  }
}

// 150 spans of this width need more than attention_workspace_bytes().
TEST_P(GpuOps, AttentionInSeveralCalls) {
  const Shapes shapes = {{1, 300, 16, 256}, {1, 300, 2, 256}, {1, 300, 2, 256}};
  const std::vector<std::int32_t> parents = random_parents(300, 2);
  expect_like_cpu(shapes, {{16}}, [&](const Tensors& x) { return tree_attention(x[0], x[1], x[2], parents, 0, nullptr, x[3]); });
  expect_like_cpu(shapes, {}, [](const Tensors& x) { return causal_attention(x[0], x[1], x[2], starts_every(2, x[0])); });
}

// The definition, in fp64.
at::Tensor plain_paged_attention(const Tensors& x, std::span<const PagedSegment> segments, std::int64_t window) {
  const at::Tensor output = at::zeros(x[0].sizes(), at::kDouble);
  for (const PagedSegment& segment : segments) {
    const at::Tensor slots = at::tensor(at::ArrayRef(segment.slots.data(), segment.slots.size()), at::kInt);
    for (std::int64_t i = 0; i < segment.queries; ++i) {
      const at::Tensor seen = slots.slice(0, 0, slots.size(0) - segment.queries + i + 1).slice(0, -window);
      const auto by_head = [&](const at::Tensor& cache) { return cache.index_select(0, seen).to(at::kDouble).transpose(0, 1); };
      const at::Tensor query = x[0][segment.first_query + i].to(at::kDouble).unflatten(0, {x[1].size(1), -1});
      const at::Tensor weights = (query.bmm(by_head(x[1]).mT()) / std::sqrt(query.size(2))).softmax(-1);
      output[segment.first_query + i].copy_(weights.bmm(by_head(x[2])).flatten(0, 1));
    }
  }
  return output;
}

// Scores of 100 and more overflow a softmax that does not subtract the largest. Slot 0 is unused, and NaN.
TEST_P(GpuOps, DecodesFromScatteredSlots) {
  ASSERT_TRUE(is_fused(kDecodeFusion));
  const at::Tensor slots = at::randint(1, 900, {1500}, at::kInt);
  const std::span all(slots.const_data_ptr<std::int32_t>(), 1500);
  const std::vector<PagedSegment> segments = {{0, 1, all},           {1, 1, all.last(1)},  {2, 1, all.first(1024)},
                                              {3, 1, all.last(129)}, {4, 3, all.last(40)}, {7, 1, all.first(9)}};
  for (const auto& [heads, head_dim, window, range] : {std::array{2, 48, 0, 1}, {6, 16, 1000, 1}, {20, 16, 0, 40}}) {
    const Tensors x = {(at::randn({8, heads, head_dim}) * range).to(GetParam()), at::randn({900, 2, head_dim}).to(GetParam()),
                       at::randn({900, 2, head_dim}).to(GetParam())};
    x[1][0].fill_(NAN);
    x[2][0].fill_(NAN);
    const at::Tensor found = paged_attention(x[0].to(kGpu), x[1].to(kGpu), x[2].to(kGpu), segments, window);
    const at::Tensor expected = plain_paged_attention(x, segments, window);
    for (std::int64_t query = 0; query < expected.size(0); ++query) {
      const double of_scores = 1e-6 * range;  // their rounding in fp32
      EXPECT_LE(relative_difference(found[query], expected[query]), tolerance() + of_scores)
          << heads << " heads, query " << query;
    }
  }
}

TEST_P(GpuOps, RecurrentLayers) {
  const DeltaHeads heads{.key_heads = 1, .value_heads = 2, .key_dim = 16, .value_dim = 16};
  const Segments segments = {{.first = 0, .tokens = 70}, {.first = 70, .tokens = 10}};
  expect_like_cpu({{1, 80, 64}}, {{64, 1, 4}, {1, 80, 2}, {1, 80, 2}}, [&](const Tensors& x) {
    return gated_delta_rule(causal_conv(x[0], x[1], segments, ConvActivation::kSilu), -x[2].sigmoid(), x[3].sigmoid(), heads,
                            segments);
  });
}

constexpr AdamWStep kStep{.beta1 = 0.9F,
                          .beta2 = 0.99F,
                          .first_gain = 0.1F,
                          .second_gain = 0.01F,
                          .eps = 1e-8F,
                          .shrink = 0.99F,
                          .step_size = 0.02F,
                          .root_correction = 3,
                          .key = 0xFEDCBA9876543210,
                          .index = {.first = std::int64_t{7} << 30, .row_stride = 1000}};

// Returns the members of AdamWTensors, as in the middle of a run.
Tensors random_adamw_tensors(std::int64_t columns, at::ScalarType dtype, bool is_8bit) {
  const std::array<std::int64_t, 2> shape = {37, columns};
  const auto scales = [&](double size) { return at::randn({37, (columns + 63) / 64}).exp() * size; };
  if (!is_8bit) {
    return {at::randn(shape).to(dtype), at::randn(shape).to(dtype), at::randn(shape), at::randn(shape).exp()};
  }
  return {at::randn(shape).to(dtype),
          at::randn(shape).to(dtype),
          at::randint(-127, 128, shape, at::kChar),
          at::randint(1, 256, shape, at::kByte),
          scales(1e-4),
          scales(1e-9)};
}

// Updates all rows but the first and the last, which show writes out of bounds.
Tensors after_adamw_step(Tensors x, at::Device device) {
  Tensors inner(6);
  for (std::size_t i = 0; i < x.size(); ++i) {
    x[i] = x[i].clone().to(device);
    inner[i] = x[i].slice(0, 1, -1);
  }
  adamw_step({inner[0], inner[1], inner[2], inner[3], inner[4], inner[5]}, kStep);
  std::ranges::transform(x, x.begin(), &at::Tensor::cpu);
  return x;
}

TEST(GpuAdamW, IsBitwiseLikeTheCpu) {
  for (const auto& [dtype, is_8bit] : {std::pair(at::kBFloat16, false), {at::kBFloat16, true}, {at::kFloat, true}}) {
    ASSERT_TRUE(can_fuse(kAdamWFusion, at::TensorOptions(dtype).device(kGpu)));
    for (const std::int64_t columns : {1, 16, 67, 256}) {
      const Tensors before = random_adamw_tensors(columns, dtype, is_8bit);
      const Tensors found = after_adamw_step(before, kGpu);
      const Tensors expected = after_adamw_step(before, at::kCPU);
      for (std::size_t i = 0; i < found.size(); ++i) {
        EXPECT_TRUE(found[i].equal(expected[i])) << dtype << ", " << columns << " columns, tensor " << i;
      }
    }
  }
}

// Each stored number must be a neighbor of the exact one, without bias. The mean of 2,240 errors deviates by about 0.009.
TEST(GpuAdamW, RoundsTheFp64Update) {
  const auto in_fp64 = [](Tensors x) {
    std::ranges::transform(x, x.begin(), [](const at::Tensor& each) { return each.slice(0, 1, -1).to(at::kDouble); });
    return x;
  };
  const Tensors stored = random_adamw_tensors(kMomentBlock, at::kBFloat16, /*is_8bit=*/true);
  const Tensors x = in_fp64(stored);
  const Tensors found = in_fp64(after_adamw_step(stored, kGpu));
  const at::Tensor first = 0.9 * x[2] * x[2].abs() * x[4] + 0.1 * x[1];
  const at::Tensor second = 0.99 * x[3].pow(4) * x[5] + 0.01 * x[1].square();
  const at::Tensor weight = 0.99 * x[0] - 0.02 * first / (3 * second.sqrt() + 1e-8);
  EXPECT_LE(relative_difference(found[4], first.abs().amax(1, true) / std::pow(127, 2)), 1e-6);
  EXPECT_LE(relative_difference(found[5], second.amax(1, true) / std::pow(255, 4)), 1e-6);
  const at::Tensor last_place = (weight.abs().clamp_min(0.01).log2().floor() - 7).exp2();
  for (const at::Tensor& error :
       {(found[0] - weight) * weight.sign() / last_place, found[2] * first.sign() - (first.abs() / found[4]).sqrt(),
        found[3] - (second / found[5]).pow(0.25)}) {
    EXPECT_LE(error.abs().max().item<double>(), 1.01);
    EXPECT_NEAR(error.mean().item<double>(), 0, 0.05);
  }
}

TEST(GpuAdamW, KeepsNaN) {
  const Tensors x = random_adamw_tensors(kMomentBlock, at::kBFloat16, /*is_8bit=*/true);
  x[1][5].fill_(NAN);
  EXPECT_TRUE(after_adamw_step(x, kGpu)[0].isnan().equal(x[1].isnan()));
}

TEST(GpuNorm, MatchesFp64AndKeepsNaN) {
  const at::Tensor all = at::randn({1000});
  const Tensors parts = all.to(kGpu).split_with_sizes({300, 0, 700});
  const std::array<double, 2> norm_types = {2, INFINITY};
  for (const double p : norm_types) {
    EXPECT_LE(relative_difference(total_norm(parts, p), all.to(at::kDouble).norm(p)), 1e-6);
    EXPECT_EQ(total_norm({parts[1]}, p).item<double>(), 0);
    EXPECT_TRUE(std::isnan(total_norm({parts[0], parts[2] * NAN}, p).item<double>()));
  }
}

INSTANTIATE_TEST_SUITE_P(Dtypes, GpuOps, testing::Values(at::kFloat, at::kBFloat16, at::kHalf));

}  // namespace
}  // namespace rhea::ops
