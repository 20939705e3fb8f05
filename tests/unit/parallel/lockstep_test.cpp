// Ranks that decode their own requests on a sharded model get the tokens of one process.
#include "rhea/parallel/lockstep.h"

#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/distributed/world.h"
#include "rhea/inference/engine.h"
#include "rhea/models/build_model.h"
#include "rhea/parallel/sharding.h"
#include "rhea/peft/lora.h"
#include "rhea/train/build.h"
#include "tests/unit/distributed/ranks.h"

#include <gtest/gtest.h>

#include <array>

namespace rhea {
namespace {

struct LockstepLayout {
  std::string name;
  ParallelismConfig degrees;
  bool has_experts = false;
  bool is_tied = false;
};

std::unique_ptr<Model> lockstep_model(const LockstepLayout& layout) {
  DecoderArgs args{.dim = 32, .layers = 4, .heads = 4, .kv_heads = 2, .head_dim = 8, .hidden_dim = 50};
  args.vocab_size = 97;
  args.max_seq_len = 32;
  args.tied = layout.is_tied;
  if (layout.has_experts) {
    args.moe = {.experts = 4, .top_k = 2};
  }
  return build_model(args);
}

// Returns tokens and log-probabilities of requests with different lengths.
std::vector<float> decode_requests(Model& model, int requests) {
  std::vector<float> results;
  Engine engine(model, {.cache_tokens = 128});
  for (int i = 1; i <= requests; ++i) {
    Request request{.prompt = {5 + requests, 9 * i, 40}, .max_new_tokens = std::int64_t{2} * i, .logprobs = true};
    request.on_finish = [&results](const Completion& completion) {
      for (const ScoredToken& token : completion.tokens) {
        results.insert(results.end(), {static_cast<float>(token.id), token.logprob});
      }
    };
    engine.submit(std::move(request));
  }
  while (engine.step()) {
  }
  return results;
}

// A trained model and a frozen one, with their whole copies.
struct LockstepModels {
  explicit LockstepModels(const LockstepLayout& layout)
      : mesh(build_mesh(world, layout.degrees)),
        trained(lockstep_model(layout)),
        frozen(lockstep_model(layout)),
        whole_trained(lockstep_model(layout)),
        whole_frozen(lockstep_model(layout)) {
    parallelize(*trained, world, mesh, {});
    trained->materialize(at::kCPU, 1);
    whole_trained->materialize(at::kCPU, 1);
    for (Model* model : {frozen.get(), whole_frozen.get()}) {
      model->materialize(at::kCPU, 2);
      freeze(*model);
    }
    shard_frozen_model(*frozen, trained->sharding()->groups, at::kCPU, trained.get());
  }

  World world{{.device = "cpu"}};
  Mesh mesh;
  std::unique_ptr<Model> trained, frozen, whole_trained, whole_frozen;
};

class LockstepTest : public testing::TestWithParam<LockstepLayout> {};

TEST_P(LockstepTest, EachRankDecodesWhatItLikes) {
  const auto body = [] {
    const LockstepModels models(GetParam());
    const int rank = models.world.rank();  // rank 0 has no request for the trained model
    run_in_lockstep(std::array{models.trained.get(), models.frozen.get()}, [&] {
      EXPECT_EQ(decode_requests(*models.trained, rank), decode_requests(*models.whole_trained, rank));
      EXPECT_EQ(decode_requests(*models.frozen, 3 - rank), decode_requests(*models.whole_frozen, 3 - rank));
      EXPECT_THROW(models.trained->linears().front().weight->tensor.sum(), c10::Error);  // it has no values
    });
  };
  EXPECT_EQ(run_ranks(4, body), std::vector(4, 0));
}

INSTANTIATE_TEST_SUITE_P(
    Layouts, LockstepTest,
    testing::Values(LockstepLayout{.name = "hsdp", .degrees = {.data_parallel_shard_degree = 2}},
                    LockstepLayout{.name = "tensor", .degrees = {.data_parallel_shard_degree = 2, .tensor_parallel_degree = 2}},
                    LockstepLayout{.name = "pipeline",
                                   .degrees = {.data_parallel_shard_degree = 2, .pipeline_parallel_degree = 2},
                                   .is_tied = true},
                    LockstepLayout{.name = "experts",
                                   .degrees = {.data_parallel_shard_degree = 4, .expert_parallel_degree = 2},
                                   .has_experts = true}),
    [](const auto& row) { return row.param.name; });

TEST(LockstepFailure, ARankThatFailsWithinAPassServesTheOthers) {
  const auto body = [] {
    const LockstepModels models({.name = "fsdp", .degrees = {.data_parallel_shard_degree = 3}});
    const auto fail_in_second_layer = [](std::int64_t part, const at::Tensor& x, const Model::Context&, const Model::Body& next) {
      if (part == 2) {
        fail("planted");
      }
      return next(x);
    };
    const auto decode = [&] {
      if (models.world.rank() == 1) {
        models.trained->hooks().push_back({.part = fail_in_second_layer});
      }
      EXPECT_EQ(decode_requests(*models.trained, 2), decode_requests(*models.whole_trained, 2));
    };
    const auto failure = failure_of([&] { run_in_lockstep(std::array{models.trained.get()}, decode); });
    EXPECT_EQ(failure.value_or(""), models.world.rank() == 1 ? "planted" : "");
    EXPECT_EQ(all_reduce(models.world.group(), std::int64_t{1}, ReduceOp::kSum), 3);
  };
  EXPECT_EQ(run_ranks(3, body), std::vector(3, 0));
}

}  // namespace
}  // namespace rhea
