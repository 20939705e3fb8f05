#include "rhea/metrics/work_table.h"

#include "rhea/models/build_model.h"
#include "rhea/models/model.h"

#include <ATen/ops/arange.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

WorkTotal& total_in(WorkTotals& totals, Work work) {
  return totals[static_cast<std::size_t>(work)];
}

TEST(WorkTable, GivesEachWorkItsShareAndItsShareOfTheLimit) {
  WorkTotals totals{};
  total_in(totals, Work::kMatmul) = {.seconds = 6.0, .amount = {.flops = 900e9}, .scopes = 10};
  total_in(totals, Work::kNorm) = {.seconds = 1.0, .amount = {.bytes = 5e9}, .scopes = 10};
  total_in(totals, Work::kCommunication) = {.seconds = 0.5, .amount = {.bytes = 1e9}, .scopes = 2};
  total_in(totals, Work::kOther) = {.seconds = 0.5, .amount = {}, .scopes = 0};
  EXPECT_EQ(work_table(totals, 2, {.flops_per_second = 200e9, .bytes_per_second = 10e9}),
            "  matmul            3000.00 ms   75.0 %     150.0 GFLOP/s   75 % of the limit\n"
            "  norm               500.00 ms   12.5 %       5.0 GB/s      50 % of the limit\n"
            "  communication      250.00 ms    6.2 %       2.0 GB/s   \n"
            "  other              250.00 ms    6.2 %\n"
            "  a step            4000.00 ms  100.0 %\n");
}

// Every product of a step, and nothing else, is counted: 6 FLOPs a weight and token (forward, and twice that backward), but of
// the first layer's inputs, whose gradient goes to the embedding, too.
TEST(WorkTable, CountsThePairsAndProductsOfAStep) {
  const auto model = build_model({.flavor = "debugmodel_2l"});
  model->set_compute_dtype(at::kFloat);
  model->materialize(at::kCPU, 1);
  const std::int64_t rows = 2, seq = 64;
  const at::Tensor tokens = at::arange(rows * seq, at::kLong).view({rows, seq});
  WorkMeter meter;
  {
    const WorkRecording recording(&meter);
    model->loss_sum({.tokens = tokens, .document_starts = {}}, tokens).backward();
  }
  std::int64_t weights = 0;
  for (const Parameter& parameter : model->parameters()) {
    const bool is_factor = parameter.tensor.dim() == 2 && parameter.name != "tok_embeddings.weight";
    weights += is_factor ? parameter.tensor.numel() : 0;
  }
  const ModelShape& shape = model->shape();
  EXPECT_EQ(total_of(meter.totals(), Work::kMatmul).amount.flops, 6.0 * weights * rows * seq);
  const double pairs = rows * seq * (seq + 1) / 2.0;
  EXPECT_EQ(total_of(meter.totals(), Work::kAttention).amount.flops, 14.0 * pairs * shape.dim * shape.layers);
  for (const Work work : {Work::kNorm, Work::kRotary, Work::kActivation, Work::kEmbedding, Work::kLoss}) {
    EXPECT_GT(total_of(meter.totals(), work).seconds, 0) << name_of(work);
  }
}

}  // namespace
}  // namespace rhea
