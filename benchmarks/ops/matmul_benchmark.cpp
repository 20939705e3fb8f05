// Times the linear layers of one transformer block with frozen weights: the inference kernels beside the training GEMM.
//   matmul_benchmark [DIM HIDDEN [bfloat16]]
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/cpu/thin_gemm.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/ops/full.h>
#include <ATen/ops/randn.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

namespace rhea {
namespace {

// The values do not affect the time; 0x2c2c is a normal number in every format.
ops::Weight make_weight(GgmlType type, std::int64_t out, std::int64_t in) {
  const GgmlBlock block = ggml_block(type);
  const at::Tensor bytes = at::full({out, in / block.elements * block.bytes}, 0x2c, at::kByte);
  return block.elements > 1 ? ops::Weight(bytes, type)
                            : ops::Weight(bytes.view(type == GgmlType::kF32 ? at::kFloat : at::kBFloat16));
}

template <class Matmul>
double best_gflops(const std::vector<ops::Weight>& weights, std::int64_t rows, at::ScalarType dtype, const Matmul& matmul) {
  std::vector<at::Tensor> inputs;
  double flops = 0, best = 0;
  for (const ops::Weight& weight : weights) {
    inputs.push_back(at::randn({rows, weight.columns()}).to(dtype));
    flops += 2.0 * static_cast<double>(rows * weight.rows() * weight.columns());
  }
  for (int round = 0; round < 7; ++round) {
    const auto start = std::chrono::steady_clock::now();
    for (std::size_t i = 0; i < weights.size(); ++i) {
      matmul(inputs[i], weights[i]);
    }
    best = std::max(best, 1e-9 * flops / std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count());
  }
  return best;
}

void print_type(GgmlType type, std::int64_t dim, std::int64_t hidden, at::ScalarType dtype) {
  const std::vector weights = {make_weight(type, dim, dim), make_weight(type, hidden, dim), make_weight(type, dim, hidden)};
  const auto gemm = [&](const at::Tensor& x, const ops::Weight& weight) { return ops::multiply_by_transposed(x, weight, dtype); };
  fmt::print("| {} |", ggml_block(type).name);
  for (const std::int64_t rows : {1, 8, 32, 64, 128, 512}) {
    fmt::print(" {:.0f} / {:.0f} |", best_gflops(weights, rows, dtype, ops::cpu::thin_gemm),
               best_gflops(weights, rows, dtype, gemm));
  }
  fmt::print("\n");
}

}  // namespace
}  // namespace rhea

int main(int argc, char** argv) {
  using rhea::GgmlType;
  const std::vector<std::string> args(argv + 1, argv + argc);
  const std::int64_t dim = args.size() >= 2 ? std::stoll(args[0]) : 768, hidden = args.size() >= 2 ? std::stoll(args[1]) : 2048;
  const at::ScalarType dtype = args.size() == 3 && args[2] == "bfloat16" ? at::kBFloat16 : at::kFloat;
  rhea::ops::cpu::prepare_cpu(1);
  fmt::print("GFLOP/s, inference kernel / GEMM\n\n| weight | 1 row | 8 | 32 | 64 | 128 | 512 |\n|---|---|---|---|---|---|---|\n");
  for (const GgmlType type :
       {GgmlType::kF32, GgmlType::kBF16, GgmlType::kQ8_0, GgmlType::kQ4_1, GgmlType::kQ4_K, GgmlType::kQ6_K}) {
    if (dim % rhea::ggml_block(type).elements == 0 && hidden % rhea::ggml_block(type).elements == 0) {
      rhea::print_type(type, dim, hidden, dtype);
    }
  }
}
