#include "rhea/ops/quantize.h"

#include "compare.h"
#include "rhea/ops/weight.h"

#include <ATen/CPUGeneratorImpl.h>
#include <ATen/ops/randn.h>
#include <gtest/gtest.h>

#include <limits>

namespace rhea::ops {
namespace {

// The search takes groups in batches, which end at other places in a row than in the matrix.
TEST(Quantize, BlocksDoNotDependOnTheirNeighbors) {
  const at::Tensor rows = random_tensor({7, 768}, 1);
  for (const GgmlType type : {GgmlType::kQ5_0, GgmlType::kQ5_1, GgmlType::kQ4_K, GgmlType::kQ5_K, GgmlType::kQ6_K}) {
    const at::Tensor blocks = quantize(rows, type);
    for (std::int64_t row = 0; row < rows.size(0); ++row) {
      EXPECT_TRUE(quantize(rows.narrow(0, row, 1), type).equal(blocks.narrow(0, row, 1))) << ggml_block(type).name;
    }
  }
}

// The limits are a tenth above llama-quantize's errors on normal weights.
TEST(Quantize, ErrorsAreThoseOfLlamaCpp) {
  const at::Tensor rows = at::randn({16, 1024}, at::detail::createCPUGenerator(3));
  for (const auto& [type, limit] : {std::pair(GgmlType::kQ4_K, 0.079), {GgmlType::kQ5_0, 0.047}, {GgmlType::kQ6_K, 0.0196}}) {
    const at::Tensor error = Weight(quantize(rows, type), type).unpacked(at::kFloat).sub(rows);
    EXPECT_LT(error.norm().item<double>(), limit * rows.norm().item<double>()) << ggml_block(type).name;
  }
}

TEST(Quantize, RoundingKeepsANanVisible) {
  const at::Tensor row = random_tensor({1, 32}, 2);
  row[0][5].fill_(std::numeric_limits<float>::quiet_NaN());
  for (const GgmlType type : {GgmlType::kQ4_0, GgmlType::kQ8_0}) {
    EXPECT_TRUE(Weight(quantize(row, type), type).unpacked(at::kFloat).isnan().any().item<bool>()) << ggml_block(type).name;
  }
}

}  // namespace
}  // namespace rhea::ops
