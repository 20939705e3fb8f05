#include "rhea/ops/quantize.h"

#include "compare.h"
#include "rhea/ops/weight.h"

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

TEST(Quantize, RoundingKeepsANanVisible) {
  const at::Tensor row = random_tensor({1, 32}, 2);
  row[0][5].fill_(std::numeric_limits<float>::quiet_NaN());
  for (const GgmlType type : {GgmlType::kQ4_0, GgmlType::kQ8_0}) {
    EXPECT_TRUE(Weight(quantize(row, type), type).unpacked(at::kFloat).isnan().any().item<bool>()) << ggml_block(type).name;
  }
}

}  // namespace
}  // namespace rhea::ops
