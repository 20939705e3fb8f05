// One loss on any layout: how the ranks share a model changes neither its first values nor its gradients nor what it learns.
#include "rhea/parallel/layout.h"

#include "rhea/core/random.h"
#include "rhea/data/loader/batch.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/models/build_model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"
#include "rhea/train/step.h"
#include "tests/unit/distributed/ranks.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/equal.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rhea {
namespace {

constexpr std::int64_t kSeqLen = 64, kSteps = 6;

struct Case {
  std::string family = "llama3", flavor = "debugmodel_tiny";
  int replicate = 1, shard = 1;
  std::int64_t microbatches = 1;  // on each rank
  bool accumulate_unsharded = false;
  std::int64_t recompute_every = 0;
  Reshard reshard = Reshard::kDefault;
  std::string precision = "float32";
  std::int64_t rows = 8, vocab = 97;

  int ranks() const { return replicate * shard; }
  std::string name() const {
    return fmt::format("{} {}, {} x {} ranks, {} microbatches{}, recompute {}, reshard {}, {}, vocabulary {}", family, flavor,
                       replicate, shard, microbatches, accumulate_unsharded ? " unsharded" : "", recompute_every,
                       static_cast<int>(reshard), precision, vocab);
  }
};

// Row r of a step keeps 9 (r - 1) of its targets: none in rows 0 and 1.
Microbatch rows_of_step(const Case& test, std::int64_t step, std::int64_t first, std::int64_t count) {
  const auto vocab = static_cast<double>(test.vocab);
  Microbatch batch;
  batch.inputs.tokens = at::empty({count, kSeqLen}, at::kLong);
  batch.labels = at::empty({count, kSeqLen}, at::kLong);
  for (std::int64_t row = 0; row < count; ++row) {
    for (std::int64_t t = 0; t < kSeqLen; ++t) {
      const auto place = static_cast<std::uint64_t>(((step * test.rows) + first + row) * kSeqLen + t);
      batch.inputs.tokens[row][t] = static_cast<std::int64_t>(uniform(1, place) * vocab);
      const bool is_target = t < 9 * (first + row - 1);
      batch.labels[row][t] = is_target ? static_cast<std::int64_t>(uniform(2, place) * vocab) : kIgnoredLabel;
      batch.valid_labels += is_target ? 1 : 0;
    }
  }
  return batch;
}

struct Result {
  std::map<std::string, at::Tensor> first_weights, first_gradients, last_weights;  // whole ones
  std::vector<double> losses, norms;
};

// The whole of what the ranks keep.
at::Tensor whole(const Parameter& parameter, const at::Tensor& kept, const Layout& layout) {
  if (!parameter.is_sharded()) {
    return kept.detach().clone();
  }
  const at::Tensor all = at::empty(parameter.shape, at::kFloat);
  all.narrow(0, parameter.first_row, kept.size(0)).copy_(kept.detach());
  layout.shards->all_gather({all}).wait();
  return all;
}

// `world`: null for one process.
Result train(const Case& test, const World* world) {
  const auto single = single_rank_group();
  std::optional<Mesh> mesh;
  BatchDimInfo batch;
  if (world != nullptr) {
    mesh.emplace(world->ranks(), std::vector<MeshDim>{{std::string(kDataParallelReplicate), test.replicate},
                                                      {std::string(kDataParallelShard), test.shard}});
    batch = batch_dim_info(*mesh);
  }
  const auto model =
      build_model({.family = test.family, .flavor = test.flavor, .vocab_size = test.vocab, .max_seq_len = kSeqLen});
  MixedPrecision precision(test.precision, *model, at::kCPU);
  const ParallelOptions options{.reshard_after_forward = test.reshard, .accumulate_unsharded = test.accumulate_unsharded};
  const Layout layout = world != nullptr ? parallelize(*model, *world, *mesh, options) : Layout(*single);
  model->materialize(at::kCPU, 3);
  model->set_recompute_every(test.recompute_every);
  const auto optimizer = build_optimizer(OptimizerOptions(), trained_parameters(*model));
  Result result;
  const auto all_of = [&](auto tensor_of) {
    std::map<std::string, at::Tensor> tensors;
    for (const Parameter& parameter : model->parameters()) {
      tensors[parameter.name] = whole(parameter, tensor_of(parameter), layout);
    }
    return tensors;
  };
  const auto weight = [](const Parameter& parameter) { return parameter.kept(); };
  result.first_weights = all_of(weight);
  Progress progress;
  const std::int64_t rows = test.rows / (test.ranks() * test.microbatches);
  for (std::int64_t step = 0; step < kSteps; ++step) {
    std::vector<Microbatch> microbatches;
    for (std::int64_t m = 0; m < test.microbatches; ++m) {
      microbatches.push_back(rows_of_step(test, step, (m * test.ranks() + batch.rank) * rows, rows));
    }
    const StepLosses losses = compute_gradients(*model, microbatches, layout, precision);
    const StepTotals totals = compute_global_losses(losses, gradient_norm(*model, layout), 0.0, layout);
    if (step == 0) {
      result.first_gradients = all_of([](const Parameter& parameter) { return parameter.kept().grad(); });
    }
    clip_gradients(*model, /*max_norm=*/0.5, totals.gradient_norm);
    run_optimizer_step(*optimizer, 1e-3, precision, nullptr, totals, progress);
    result.losses.push_back(totals.loss);
    result.norms.push_back(totals.gradient_norm);
  }
  result.last_weights = all_of(weight);
  return result;
}

Result train_alone(Case test) {
  // 16-bit results depend on how the batch is split, so those cases keep their microbatches.
  test.microbatches = test.precision == "float32" ? 1 : test.microbatches * test.ranks();
  test.replicate = test.shard = 1;
  return train(test, nullptr);
}

double difference(const at::Tensor& a, const at::Tensor& b) {
  return (a - b).norm().item<double>() / (b.norm().item<double>() + 1e-30);
}

void expect_same_training(const Case& test) {
  SCOPED_TRACE(test.name());
  const std::vector<int> ends = run_ranks(test.ranks(), [&] {
    const World world({.device = "cpu"});
    at::set_num_threads(1);
    const Result many = train(test, &world);
    world.wait_for_all();
    if (world.rank() != 0) {
      return;
    }
    const Result one = train_alone(test);
    for (const auto& [name, tensor] : one.first_weights) {
      EXPECT_TRUE(at::equal(many.first_weights.at(name), tensor)) << name;
      // Sums of a few hundred terms in another order.
      EXPECT_LE(difference(many.first_gradients.at(name), one.first_gradients.at(name)), 1e-6) << name;
    }
    // A master weight that differs in its last bit may round to a different 16-bit value.
    const double tolerance = test.precision == "float32" ? 1e-5 : 5e-4;
    for (std::size_t step = 0; step < one.losses.size(); ++step) {
      EXPECT_NEAR(many.losses[step] / one.losses[step], 1.0, tolerance) << "step " << step + 1;
      EXPECT_NEAR(many.norms[step] / one.norms[step], 1.0, 10 * tolerance) << "step " << step + 1;
    }
  });
  EXPECT_EQ(ends, std::vector<int>(static_cast<std::size_t>(test.ranks()), 0));
}

class OneLoss : public testing::TestWithParam<Case> {};

TEST_P(OneLoss, OnAnyLayout) {
  expect_same_training(GetParam());
}

INSTANTIATE_TEST_SUITE_P(Layouts, OneLoss,
                         testing::Values(Case{.replicate = 2}, Case{.shard = 2}, Case{.shard = 4, .microbatches = 2},
                                         Case{.replicate = 2, .shard = 2, .microbatches = 2},
                                         Case{.replicate = 4, .microbatches = 2, .recompute_every = 1},
                                         Case{.shard = 8, .recompute_every = 2},
                                         Case{.shard = 4, .microbatches = 2, .accumulate_unsharded = true},
                                         Case{.replicate = 2, .shard = 2, .microbatches = 2, .accumulate_unsharded = true},
                                         Case{.shard = 2, .microbatches = 4, .reshard = Reshard::kNever},
                                         Case{.shard = 2, .recompute_every = 1, .reshard = Reshard::kAlways},
                                         Case{.family = "gpt2", .shard = 2, .microbatches = 2},
                                         Case{.family = "gpt2", .replicate = 2, .shard = 2},
                                         Case{.flavor = "debugmodel_gqa", .shard = 4}, Case{.shard = 3, .rows = 9},
                                         Case{.replicate = 3, .rows = 9}, Case{.shard = 2, .precision = "bfloat16"},
                                         Case{.replicate = 2, .shard = 2, .recompute_every = 1, .precision = "bfloat16"},
                                         Case{.shard = 2, .precision = "float16"},
                                         Case{.shard = 8, .vocab = 5}));  // fewer rows of the table than ranks

// The same additions, wherever they are made.
TEST(Layouts, OfOneSizeEndOnTheSameBits) {
  const std::vector<int> ends = run_ranks(4, [] {
    const World world({.device = "cpu"});
    at::set_num_threads(1);
    const Result replicated = train({.replicate = 4}, &world), sharded = train({.shard = 4}, &world),
                 hybrid = train({.replicate = 2, .shard = 2}, &world);
    for (const auto& [name, tensor] : replicated.last_weights) {
      EXPECT_TRUE(at::equal(sharded.last_weights.at(name), tensor)) << name;
      EXPECT_TRUE(at::equal(hybrid.last_weights.at(name), tensor)) << name;
    }
    world.wait_for_all();
  });
  EXPECT_EQ(ends, std::vector<int>(4, 0));
}

}  // namespace
}  // namespace rhea
