// What a recipe may do to a Module on two ranks: it gets the result of one process, or an error.
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/models/module.h"
#include "rhea/optim/optimizer.h"
#include "rhea/parallel/exchange.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "tests/unit/distributed/ranks.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/allclose.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

constexpr std::int64_t kWidth = 256;  // large enough for DDP to reduce a matrix during backward
constexpr std::int64_t kLayers = 3;

at::Tensor inputs_of(const std::vector<std::int64_t>& indices) {
  return (at::tensor(indices, at::kLong).unsqueeze(1) * 7 + at::arange(kWidth)).square().remainder(97).sin();
}

std::vector<std::int64_t> indices_of(const Microbatch& batch) {
  std::vector<std::int64_t> indices;
  std::ranges::transform(batch.examples, std::back_inserter(indices), &ExampleRecord::document);
  return indices;
}

Microbatch microbatch_of(const std::vector<std::int64_t>& indices) {
  Microbatch batch;
  batch.valid_labels = std::ssize(indices);
  batch.inputs.tokens = batch.labels = at::zeros({batch.valid_labels, 1}, at::kLong);
  for (const std::int64_t index : indices) {
    batch.examples.push_back({.document = index});
  }
  return batch;
}

// Two examples on rank 0, one on rank 1, and then a microbatch that only rank 0 has.
std::vector<Microbatch> microbatches_of(int rank) {
  if (rank == 0) {
    return {microbatch_of({4, 0}), microbatch_of({3})};
  }
  return {microbatch_of({1}), microbatch_of({})};
}

struct SmallTrainer {
  Module module;
  MixedPrecision precision{"float32", with_layers(module), at::kCPU};
  std::shared_ptr<ProcessGroup> single = single_rank_group();
  std::optional<Mesh> mesh;
  Layout layout{*single};
  std::vector<Microbatch> microbatches = {microbatch_of({4, 0}), microbatch_of({1}), microbatch_of({3})};

  // Without a world, it is one process.
  explicit SmallTrainer(const World* world = nullptr, std::string_view dimension = {}) {
    if (world != nullptr) {
      mesh.emplace(world->ranks(), std::vector<MeshDim>{{.name = std::string(dimension), .size = 2}});
      layout = parallelize(module, *world, *mesh, {});
      microbatches = microbatches_of(world->rank());
    }
    module.materialize(at::kCPU, /*seed=*/1);
    close_sharded_matrices(layout);
  }

  static Module& with_layers(Module& module) {
    module.add_parameter("scale", {1}, Initializer::ones());
    for (std::int64_t i = 0; i < kLayers; ++i) {
      const Linear& linear = module.add_linear(fmt::format("l{}", i), kWidth, kWidth, Initializer::normal(0.08));
      module.add_layer([&linear](const Tensors& x) { return Tensors{linear(x[0]).tanh()}; });
    }
    return module;
  }

  Parameter& matrix(std::size_t layer) { return module.parameters().at(layer + 1); }
  at::Tensor outputs(const Microbatch& batch) { return forward(module, {inputs_of(indices_of(batch))})[0]; }
  StepLosses step(const LossFunction& loss) { return compute_gradients(module, microbatches, layout, precision, loss); }
  StepLosses plain_step() {
    return step([this](Model& /*model*/, const Microbatch& batch) { return outputs(batch).square().sum(); });
  }
};

void expect_gradients_of(SmallTrainer& alone, SmallTrainer& found) {
  for (std::size_t i = 0; i < alone.module.parameters().size(); ++i) {
    const Parameter& parameter = found.module.parameters()[i];
    const at::Tensor expected = alone.module.parameters()[i].tensor.grad();
    ASSERT_EQ(parameter.kept().grad().defined(), expected.defined()) << parameter.name;
    if (expected.defined()) {  // sums of a few terms, in another order
      const at::Tensor own = parameter.is_sharded() ? parameter.shard_of(expected) : expected;
      EXPECT_TRUE(at::allclose(parameter.kept().grad(), own, 1e-4, 1e-6 * expected.abs().max().item<double>())) << parameter.name;
    }
  }
}

void expect_rejected(const std::function<void()>& call, std::string_view words) {
  try {
    call();
    ADD_FAILURE() << "no error with " << words;
  } catch (const std::exception& error) {
    EXPECT_NE(std::string_view(error.what()).find(words), std::string_view::npos) << error.what();
  }
}

void on_two_ranks(std::string_view dimension, const std::function<void(SmallTrainer&)>& body) {
  const std::vector<int> ends = run_ranks(2, [&] {
    const World world({.device = "cpu"});
    at::set_num_threads(1);
    SmallTrainer trainer(&world, dimension);
    body(trainer);
    world.wait_for_all();
  });
  EXPECT_EQ(ends, std::vector<int>(2, 0));
}

void expect_result_of_one_process(std::string_view dimension, const std::function<void(SmallTrainer&)>& recipe) {
  on_two_ranks(dimension, [&recipe](SmallTrainer& trainer) {
    SmallTrainer alone;
    recipe(alone);
    recipe(trainer);
    expect_gradients_of(alone, trainer);
  });
}

class AnyLayout : public testing::TestWithParam<std::string_view> {};
INSTANTIATE_TEST_SUITE_P(Contract, AnyLayout, testing::Values(kDataParallelReplicate, kDataParallelShard));

TEST_P(AnyLayout, RanksMayRunDifferentPasses) {
  expect_result_of_one_process(GetParam(), [](SmallTrainer& trainer) {
    trainer.step([&trainer](Model& /*model*/, const Microbatch& batch) {
      at::Tensor loss = at::zeros({});
      for (const std::int64_t index : indices_of(batch)) {
        loss = loss + trainer.outputs(microbatch_of({index})).square().sum();
      }
      return loss;
    });
  });
}

TEST_P(AnyLayout, LoadsAndFreezesThroughEitherTensor) {
  expect_result_of_one_process(GetParam(), [](SmallTrainer& trainer) {
    load_parameter(trainer.matrix(0), at::arange(kWidth * kWidth).cos().view({kWidth, kWidth}) / 16);
    const std::vector<NamedTensor> kept = named_parameters(trainer.module);
    trainer.matrix(1).tensor.set_requires_grad(false);
    kept.back().tensor.set_requires_grad(false);
    trainer.plain_step();
    kept.at(2).tensor.set_requires_grad(true);
    EXPECT_TRUE(trainer.matrix(1).is_trained());
    trainer.plain_step();
  });
}

TEST_P(AnyLayout, KeepsWhatIsWrittenToAGatheredMatrix) {
  expect_result_of_one_process(GetParam(), [](SmallTrainer& trainer) {
    gather_weights(trainer.layout);
    const at::Tensor before = trainer.matrix(1).kept().detach().clone();
    trainer.matrix(1).tensor.detach().mul_(0.5);
    EXPECT_TRUE(trainer.matrix(1).kept().equal(before * 0.5));
    trainer.plain_step();
  });
}

TEST_P(AnyLayout, DiscardsABackwardPassBeforeTheStep) {
  expect_result_of_one_process(GetParam(), [](SmallTrainer& trainer) {
    trainer.plain_step();
    forward(trainer.module, {inputs_of({2}).set_requires_grad(true)})[0].sum().backward();
    trainer.plain_step();
  });
}

TEST_P(AnyLayout, AParameterMayScaleAMeanOverNothing) {
  expect_result_of_one_process(GetParam(), [](SmallTrainer& trainer) {
    trainer.step([&trainer](Model& model, const Microbatch& batch) {
      return trainer.outputs(batch).square().mean() * model.parameters().front().tensor.sum() * batch.valid_labels;
    });
  });
}

TEST_P(AnyLayout, RecomputesALayerAsFrozenAsItWas) {
  expect_result_of_one_process(GetParam(), [](SmallTrainer& trainer) {
    trainer.module.set_recompute_every(trainer.layout.ranks->size() == 1 ? 0 : 1);
    trainer.step([&trainer](Model& /*model*/, const Microbatch& batch) {
      trainer.matrix(1).tensor.set_requires_grad(false);
      const at::Tensor adversarial = trainer.outputs(batch).sum();
      trainer.matrix(1).tensor.set_requires_grad(true);
      return adversarial + trainer.outputs(batch).square().sum();
    });
  });
}

TEST_P(AnyLayout, RejectsRanksThatFreezeDifferently) {
  on_two_ranks(GetParam(), [](SmallTrainer& trainer) {
    trainer.matrix(0).tensor.set_requires_grad(trainer.layout.ranks->rank() == 0);
    expect_rejected([&] { trainer.plain_step(); }, "the ranks train different parameters");
  });
}

TEST_P(AnyLayout, RejectsALossWithoutAGraph) {
  on_two_ranks(GetParam(), [](SmallTrainer& trainer) {
    const auto detached = [&](Model& /*model*/, const Microbatch& batch) { return trainer.outputs(batch).detach().sum(); };
    expect_rejected([&] { trainer.step(detached); }, "depends on no trained parameter");
  });
}

TEST_P(AnyLayout, ABatchObjectiveHasTheGradientsOfTheWholeBatch) {
  on_two_ranks(GetParam(), [](SmallTrainer& trainer) {
    const auto info_nce = [](const SmallTrainer& of, const at::Tensor& features, const at::Tensor& indices) {
      const at::Tensor logits = features.matmul(features.roll(1, 1).t()) * of.module.parameters().front().tensor;
      return -(logits.log_softmax(1).diagonal() * (indices + 1)).sum();
    };
    SmallTrainer alone;
    const at::Tensor expected = info_nce(alone, alone.outputs(microbatch_of({0, 1, 3, 4})), at::tensor({0, 1, 3, 4}, at::kLong));
    (expected / 4).backward();
    int calls = 0;
    const Objective objective = batch_objective([&](Model& /*model*/, const Microbatch& batch) { return trainer.outputs(batch); },
                                                [&](const at::Tensor& features, const at::Tensor& indices) {
                                                  ++calls;
                                                  return ObjectiveSums{.loss = info_nce(trainer, features, indices)};
                                                },
                                                /*validation_batch_size=*/4);
    const StepLosses losses =
        compute_gradients(trainer.module, trainer.microbatches, trainer.layout, trainer.precision, objective);
    EXPECT_NEAR(all_reduce(*trainer.layout.ranks, losses.loss_sum.item<double>(), ReduceOp::kSum) / expected.item<double>(), 1,
                1e-5);
    expect_gradients_of(alone, trainer);
    EXPECT_EQ(calls, 1);  // it may update a queue
    expect_rejected([&] { objective.evaluate(trainer.module, trainer.microbatches.front()); }, "needs the whole step");
  });
}

TEST(Ddp, SumsAMatrixThatIsUsedBeforeItsLayer) {
  expect_result_of_one_process(kDataParallelReplicate, [](SmallTrainer& trainer) {
    trainer.microbatches.resize(trainer.layout.ranks->size() == 1 ? 2 : 1);
    trainer.step([&trainer](Model& model, const Microbatch& batch) {
      return forward(model, {inputs_of(indices_of(batch)).matmul(trainer.matrix(kLayers - 1).tensor)})[0].square().sum();
    });
  });
}

TEST(Ddp, SkipsAnObjectiveThatCannotTakeAnEmptyMicrobatch) {
  expect_result_of_one_process(kDataParallelReplicate, [](SmallTrainer& trainer) {
    trainer.step([](Model& model, const Microbatch& batch) {
      std::vector<at::Tensor> rows;
      std::ranges::transform(indices_of(batch), std::back_inserter(rows), [](std::int64_t index) { return inputs_of({index}); });
      return forward(model, {at::cat(rows)})[0].square().sum();
    });
  });
}

TEST(Fsdp, RejectsWhatWouldDifferFromOneProcess) {
  on_two_ranks(kDataParallelShard, [](SmallTrainer& trainer) {
    Parameter& matrix = trainer.matrix(1);
    expect_rejected([&] { matrix.tensor.detach().zero_(); }, "load_parameter()");
    expect_rejected([&] { load_parameter(matrix, at::zeros({kWidth})); }, "has the shape [256, 256]");

    trainer.plain_step();
    trainer.outputs(microbatch_of({2})).sum().backward();
    expect_rejected([&] { gradient_norm(trainer.module, trainer.layout); }, "outside compute_gradients()");

    gather_weights(trainer.layout);
    build_optimizer(OptimizerOptions(), named_parameters(trainer.module))->step(/*lr=*/0.1);
    expect_rejected([&] { trainer.outputs(microbatch_of({2})); }, "Call gather_weights() again");

    const auto penalty = [&](Model& /*model*/, const Microbatch& /*batch*/) { return matrix.kept().square().sum(); };
    expect_rejected([&] { trainer.step(penalty); }, "only this rank's shard");

    abandon_microbatch(trainer.layout);
    const unsigned hook = trainer.matrix(0).kept().register_hook([](const at::Tensor& gradient) { return gradient * 2; });
    expect_rejected([&] { trainer.plain_step(); }, "has a gradient hook");
    trainer.matrix(0).kept().remove_hook(hook);

    abandon_microbatch(trainer.layout);
    trainer.matrix(0).tensor.set_data(at::zeros({kWidth, kWidth}));
    expect_rejected([&] { trainer.plain_step(); }, "has replaced the tensor of l0.weight");
  });
}

}  // namespace
}  // namespace rhea
