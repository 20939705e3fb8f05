// Compares each op's GPU code, run on the mock, with the CPU kernels in fp32: outputs and all gradients.
#include "rhea/ops/activation.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/self_check.h"
#include "rhea/ops/fp32_linear.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/norm.h"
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
  for (const GgmlType type : {kQ4_0, kQ4_1, kQ5_0, kQ5_1, kQ8_0, kQ4_K, kQ5_K, kQ6_K}) {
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
    const auto head = [cap](const Tensors& x) { return Weight(x[1], {}, {}, false, cap); };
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

// 150 spans of this width need more than attention_workspace_bytes().
TEST_P(GpuOps, AttentionInSeveralCalls) {
  const Shapes shapes = {{1, 300, 16, 256}, {1, 300, 2, 256}, {1, 300, 2, 256}};
  const std::vector<std::int32_t> parents = random_parents(300, 2);
  expect_like_cpu(shapes, {}, [&](const Tensors& x) { return tree_attention(x[0], x[1], x[2], parents); });
  expect_like_cpu(shapes, {}, [](const Tensors& x) { return causal_attention(x[0], x[1], x[2], starts_every(2, x[0])); });
}

TEST_P(GpuOps, RecurrentLayers) {
  const DeltaHeads heads{.key_heads = 1, .value_heads = 2, .key_dim = 16, .value_dim = 16};
  const Segments segments = {{.first = 0, .tokens = 70}, {.first = 70, .tokens = 10}};
  expect_like_cpu({{1, 80, 64}}, {{64, 1, 4}, {1, 80, 2}, {1, 80, 2}}, [&](const Tensors& x) {
    return gated_delta_rule(causal_conv(x[0], x[1], segments, ConvActivation::kSilu), -x[2].sigmoid(), x[3].sigmoid(), heads,
                            segments);
  });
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
