#include "rhea/parallel/sharded_optimizer.h"

#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/models/build_model.h"
#include "rhea/train/gradients.h"
#include "tests/unit/distributed/ranks.h"

#include <ATen/Parallel.h>
#include <ATen/ops/equal.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

// Steps along the accumulated gradient, scaled to the norm of each weight or of the last one. Declares nothing.
class TrustRatio : public UpdateRule {
 public:
  explicit TrustRatio(bool couples) : couples_(couples) {}
  std::vector<std::string> state_names() const override { return {"sum"}; }
  void apply(const GroupUpdate& update) const override {
    for (std::size_t i = 0; i < update.parameters.size(); ++i) {
      const at::Tensor& sum = update.state[0][i].add_(update.gradients[i]);
      const at::Tensor norm = (couples_ ? update.parameters.back() : update.parameters[i]).norm();
      update.parameters[i].sub_(sum.mul(norm.div(sum.norm())), update.lr);
    }
  }

 private:
  bool couples_;
};

// With a vocabulary of 2, the third rank has no row of the embedding and the head.
std::unique_ptr<Model> two_token_model() {
  return build_model({.flavor = "debugmodel_tiny", .vocab_size = 2, .max_seq_len = 8});
}

Optimizer one_group(const Model& model, std::shared_ptr<const UpdateRule> rule, bool matrices_only) {
  std::vector<NamedTensor> parameters = trained_parameters(model);
  std::erase_if(parameters, [&](const NamedTensor& parameter) { return matrices_only && parameter.tensor.dim() != 2; });
  return Optimizer({ParameterGroup{.rule = std::move(rule), .parameters = parameters, .weight_decay = 0.1}});
}

at::Tensor rows_kept(const at::Tensor& full, const Parameter& parameter) {
  return full.detach().narrow(0, parameter.first_row, parameter.kept().size(0));
}

void expect_bitwise_equal_updates(const World& world, const std::shared_ptr<const UpdateRule>& rule, bool matrices_only) {
  const auto full = two_token_model(), sharded = two_token_model();
  const auto alone = single_rank_group();
  const Layout layout = parallelize(*sharded, {world.group(), world.group(), *alone}, {});
  full->materialize(at::kCPU, 1);
  sharded->materialize(at::kCPU, 1);
  Optimizer of_full = one_group(*full, rule, matrices_only), of_shards = one_group(*sharded, rule, matrices_only);
  shard_optimizer(of_shards, *sharded, layout);
  shard_optimizer(of_shards, *sharded, layout);  // harmless
  for (int step = 1; step <= 3; ++step) {
    for (std::size_t i = 0; i < full->parameters().size(); ++i) {
      const Parameter &expected = full->parameters()[i], &found = sharded->parameters()[i];
      expected.tensor.mutable_grad() = expected.tensor.detach().mul(100 * step).sin();
      found.kept().mutable_grad() = rows_kept(expected.tensor.grad(), found).clone();
    }
    of_full.step(0.01);
    of_shards.step(0.01);
  }
  for (std::size_t i = 0; i < full->parameters().size(); ++i) {
    const Parameter& found = sharded->parameters()[i];
    EXPECT_TRUE(at::equal(found.kept().detach(), rows_kept(full->parameters()[i].tensor, found))) << found.name;
  }
}

TEST(ShardedOptimizer, UpdatesShardsBitwiseAsFullMatrices) {
  const std::vector<int> ends = run_ranks(3, [] {
    const World world({.device = "cpu"});
    at::set_num_threads(1);
    expect_bitwise_equal_updates(world, muon({}), /*matrices_only=*/true);
    expect_bitwise_equal_updates(world, std::make_shared<TrustRatio>(/*couples=*/false), /*matrices_only=*/false);
    EXPECT_THROW(expect_bitwise_equal_updates(world, std::make_shared<TrustRatio>(/*couples=*/true), false), UsageError);
    world.wait_for_all();
  });
  EXPECT_EQ(ends, std::vector<int>(3, 0));
}

}  // namespace
}  // namespace rhea
