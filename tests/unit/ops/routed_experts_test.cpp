#include "rhea/ops/experts/routed_experts.h"

#include "compare.h"
#include "rhea/core/flops/flop_counter.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/quantize.h"
#include "simulated_team.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/gelu.h>
#include <ATen/ops/silu.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

namespace rhea::ops {
namespace {

enum ExpertInput : std::uint8_t {
  kTokens,
  kRouting,
  kGateUpA,
  kGateUpB,
  kDownA,
  kDownB,
  kGateStack,
  kUpStack,
  kDownStack,
  kGateBias,
  kUpBias,
  kDownBias
};

// Expert 0 gets nearly every token, and the last one none.
struct Mixture {
  static constexpr std::int64_t kExperts = 12;
  static constexpr std::int64_t kTopK = 3;
  static constexpr double kScale = 0.7;
  std::int64_t tokens = 70;
  std::int64_t dim = 96;
  std::int64_t hidden = 64;
  std::int64_t rank = 2;
  GatedActivation activation = GatedActivation::kSilu;
  bool has_biases = false;  // large enough to reach the limits of the clamped gate

  [[nodiscard]] at::Tensor chosen() const {
    const at::Tensor scores = random_tensor({tokens, kExperts}, 20);
    scores.select(1, 0).add_(3);
    scores.select(1, kExperts - 1).fill_(-9);
    return std::get<1>(scores.topk(kTopK));
  }

  [[nodiscard]] std::vector<at::Tensor> inputs(at::ScalarType dtype = at::kFloat) const {
    std::uint64_t seed = 2;
    const auto stack = [&seed](std::int64_t out, std::int64_t in) { return random_tensor({kExperts, out, in}, ++seed) * 0.1; };
    std::vector<at::Tensor> all = {random_tensor({tokens, dim}, 1, dtype),
                                   random_tensor({tokens, kTopK}, 2).abs(),
                                   stack(rank, dim),
                                   stack(2 * hidden, rank),
                                   stack(rank, hidden),
                                   stack(dim, rank),
                                   stack(hidden, dim),
                                   stack(hidden, dim),
                                   stack(dim, hidden)};
    if (has_biases) {
      all.insert(all.end(), {random_tensor({kExperts, hidden}, 21) * 5, random_tensor({kExperts, hidden}, 22) * 5,
                             random_tensor({kExperts, dim}, 23) * 5});
    }
    return all;
  }

  [[nodiscard]] ExpertWeights weights(const std::vector<at::Tensor>& in) const {
    ExpertWeights experts{
        .experts = kExperts,
        .gate_up = {.parts = {in[kGateStack], in[kUpStack]}, .adapter = LowRank{in[kGateUpA], in[kGateUpB], kScale}},
        .down = {.parts = {in[kDownStack]}, .adapter = LowRank{in[kDownA], in[kDownB], kScale}},
        .activation = activation};
    if (has_biases) {
      experts.gate_up.biases = {in[kGateBias], in[kUpBias]};
      experts.down.biases = {in[kDownBias]};
    }
    return experts;
  }

  [[nodiscard]] at::Tensor activate(const at::Tensor& gate, const at::Tensor& up) const {
    if (activation == GatedActivation::kClampedSilu) {
      return gate.clamp_max(7) * (1.702 * gate.clamp_max(7)).sigmoid() * (up.clamp(-7, 7) + 1);
    }
    return (activation == GatedActivation::kSilu ? at::silu(gate) : at::gelu(gate, "tanh")) * up;
  }

  [[nodiscard]] Op op() const {
    return
        [*this](const std::vector<at::Tensor>& in) { return routed_experts(in[kTokens], weights(in), chosen(), in[kRouting]); };
  }

  // Every expert, merged with its adapter, on every token.
  [[nodiscard]] Op reference() const {
    return [*this](const std::vector<at::Tensor>& in) {
      const at::Tensor gate_up = at::cat({in[kGateStack], in[kUpStack]}, 1) + (kScale * in[kGateUpB].bmm(in[kGateUpA]));
      const at::Tensor down = in[kDownStack] + (kScale * in[kDownB].bmm(in[kDownA]));
      const std::vector<at::Tensor> inner = in[kTokens].matmul(gate_up.mT()).chunk(2, -1);
      const auto biased = [&](const at::Tensor& x, ExpertInput bias) { return has_biases ? x + in[bias].unsqueeze(1) : x; };
      const at::Tensor values = activate(biased(inner[0], kGateBias), biased(inner[1], kUpBias));
      const at::Tensor shares = in[kRouting].new_zeros({tokens, kExperts}).scatter(1, chosen(), in[kRouting]);
      return (biased(values.bmm(down.mT()), kDownBias) * shares.t().unsqueeze(-1)).sum(0);
    };
  }
};

TEST(RoutedExperts, MatchFloat64) {
  for (const Mixture& mixture : {Mixture(), Mixture{.tokens = 1, .rank = 1}, Mixture{.tokens = 300, .dim = 160, .rank = 8},
                                 Mixture{.dim = 50, .hidden = 21, .rank = 3, .activation = GatedActivation::kGeluTanh}}) {
    on_each_instruction_set([&] { expect_matches(mixture.op(), mixture.reference(), mixture.inputs(), kFloatTolerance); });
    // The weights and four intermediate results are rounded too.
    expect_matches(mixture.op(), mixture.reference(), mixture.inputs(at::kBFloat16), 6 * kBFloat16Tolerance);
  }
}

// In bf16, rounding moves values across the limits, where the gradient jumps. So only fp32 is compared.
TEST(RoutedExperts, WithBiasesAndTheClampedGate) {
  const Mixture mixture{
      .tokens = 200, .dim = 250, .hidden = 125, .activation = GatedActivation::kClampedSilu, .has_biases = true};
  on_each_instruction_set([&] { expect_matches(mixture.op(), mixture.reference(), mixture.inputs(), kFloatTolerance); });
  expect_same_bits(mixture.op(), mixture.inputs());
  const c10::NoGradGuard no_grad;
  EXPECT_LE(relative_error(mixture.op()(mixture.inputs()), mixture.reference()(mixture.inputs())), kFloatTolerance);
}

TEST(RoutedExperts, InferenceMatchesTraining) {
  const Mixture mixture;
  const at::Tensor expected = mixture.reference()(mixture.inputs());
  const c10::NoGradGuard no_grad;
  EXPECT_LE(relative_error(mixture.op()(mixture.inputs()), expected), kFloatTolerance);
}

TEST(RoutedExperts, AnIdleExpertGetsZeroGradients) {
  const Mixture mixture;
  const std::vector<at::Tensor> results = run_with_gradients(mixture.op(), mixture.inputs());
  for (int input = kGateUpA; input <= kDownStack; ++input) {
    EXPECT_FALSE(results[1 + input][Mixture::kExperts - 1].any().item<bool>()) << input;
    EXPECT_TRUE(results[1 + input][0].any().item<bool>()) << input;
  }
}

// With 16 threads, the busiest experts run on all of them.
TEST(RoutedExperts, DoNotDependOnTheThreads) {
  const Mixture mixture{.tokens = 200, .dim = 256, .hidden = 128};
  expect_same_bits(mixture.op(), mixture.inputs());
  const std::vector<at::Tensor> expected = run_with_gradients(mixture.op(), mixture.inputs());
  for (const int threads : {3, 16}) {
    const cpu::SimulatedTeam team(threads);
    const std::vector<at::Tensor> found = run_with_gradients(mixture.op(), mixture.inputs());
    for (std::size_t i = 0; i < found.size(); ++i) {
      EXPECT_TRUE(found[i].equal(expected[i])) << threads << " threads, result " << i;
    }
  }
}

TEST(RoutedExperts, TakeOneRegionPerPass) {
  const Mixture mixture{.tokens = 200, .dim = 256, .hidden = 128};
  const cpu::SimulatedTeam team(2);
  run_with_gradients(mixture.op(), mixture.inputs());
  EXPECT_EQ(team.regions(), 2);
}

TEST(RoutedExperts, CountTheirFlopsOnce) {
  const Mixture mixture;
  const auto counter = std::make_shared<FlopCounter>();
  const FlopCounting counting(counter);
  run_with_gradients(mixture.op(), mixture.inputs());
  const std::int64_t weights = (3 * mixture.dim * mixture.hidden) + (mixture.rank * ((2 * mixture.dim) + (3 * mixture.hidden)));
  EXPECT_EQ(counter->flops, 6 * mixture.tokens * Mixture::kTopK * weights);
}

// Runs frozen stacks in an integer kernel, beside float64 on their dequantized values. Returns the largest error of a result.
double error_of_frozen(std::optional<GgmlType> type, bool is_int8, at::ScalarType dtype = at::kFloat) {
  const Mixture mixture{.dim = 256, .hidden = 256};
  std::vector<at::Tensor> inputs = mixture.inputs();
  std::vector<Weight> stacks;
  for (int input = kGateStack; input <= kDownStack; ++input) {
    const at::Tensor rows = inputs[input].flatten(0, 1);
    stacks.emplace_back(type ? quantize(rows, *type) : rows, type);
    if (dtype == at::kFloat) {
      stacks.back().formats.forward = stacks.back().formats.backward = is_int8 ? MatmulFormat::kInt8 : MatmulFormat::kInt16;
    }
    inputs[input] = stacks.back().unpacked(at::kFloat).view(inputs[input].sizes());
  }
  const Op op = [&](const std::vector<at::Tensor>& in) {
    ExpertWeights experts = mixture.weights(in);
    experts.gate_up.parts = {stacks[0], stacks[1]};
    experts.down.parts = {stacks[2]};
    return routed_experts(in[kTokens].to(dtype), experts, mixture.chosen(), in[kRouting]).to(at::kFloat);
  };
  const std::vector<at::Tensor> found = run_with_gradients(op, inputs);
  const std::vector<at::Tensor> expected = run_with_gradients(mixture.reference(), inputs);
  double error = 0;
  for (int result = 0; result <= 1 + kDownB; ++result) {
    error = std::max(error, relative_error(found[result], expected[result]));
  }
  return error;
}

// Each result passes up to four matmuls, with errors of 2e-4 in int16, twice that from blocks, and 1.5 % in int8.
TEST(RoutedExperts, FrozenStacksMatchTheirValues) {
  EXPECT_LE(error_of_frozen(std::nullopt, /*is_int8=*/false), 1e-3);
  EXPECT_LE(error_of_frozen(GgmlType::kQ4_K, /*is_int8=*/false), 2e-3);
  EXPECT_LE(error_of_frozen(GgmlType::kQ4_K, /*is_int8=*/false, at::kBFloat16), 2e-2);
  if (cpu::checked_kernel(MatmulFormat::kInt8) != nullptr) {
    const double error = error_of_frozen(std::nullopt, /*is_int8=*/true);
    EXPECT_LE(error, 0.05);
    EXPECT_GE(error, 0.005);
  }
}

}  // namespace
}  // namespace rhea::ops
