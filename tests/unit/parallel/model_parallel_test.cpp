// The layout table of tensor, pipeline, context and expert parallelism: each row trains as one process does.
#include "rhea/core/random.h"
#include "rhea/data/loader/batch.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/models/build_model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"
#include "rhea/train/step.h"
#include "tests/unit/distributed/ranks.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/core/grad_mode.h>
#include <ATen/ops/equal.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rhea {
namespace {

constexpr std::int64_t kRows = 12, kOddVocab = 97;
constexpr double kMaxNorm = 0.1;

// Wrong gradients show in the first step, and state that is wrongly carried over in the next few.
std::int64_t steps_of_this_suite() {
  const char* is_long = std::getenv("RHEA_LONG");
  return is_long != nullptr && std::string(is_long) == "1" ? 20 : 4;
}

struct Row {
  std::string name;
  int replicate = 1, shard = 1, tensor = 1, pipeline = 1, context = 1, expert = 1;
  std::string model = "llama";  // llama | qwen (tied, biases, QK-norm, a sliding window) | gpt2 | moe | idle_experts | deepseek
                                // | gpt_oss
  std::string schedule = "1F1B";
  std::string loss = "cross_entropy";  // or two_passes (of token_logprobs), or z_loss (on full logits)
  std::int64_t rows = 1;               // of a microbatch
  std::int64_t seq = 37;               // no degree divides it
  std::int64_t recompute_every = 0;
  bool accumulate_unsharded = false;
  std::string precision = "float32";
  std::int64_t steps = steps_of_this_suite();

  int ranks() const { return replicate * shard * tensor * pipeline * context * expert; }
};

std::unique_ptr<Model> model_of(const Row& row) {
  const std::int64_t layers = row.pipeline > 1 ? 6 : 2;
  if (row.model == "gpt2") {
    return build_model(Gpt2Args{.dim = 32, .layers = layers, .heads = 4, .vocab_size = kOddVocab, .max_seq_len = row.seq});
  }
  DecoderArgs args{.dim = 32, .layers = layers, .heads = 8, .kv_heads = 4, .head_dim = 8, .hidden_dim = 50};
  args.vocab_size = kOddVocab;
  args.max_seq_len = row.seq;
  if (row.model == "qwen") {
    args.tied = args.qkv_bias = args.attention_out_bias = args.feed_forward_bias = true;
    args.qk_norm = QkNorm::kEachHead;
    args.kinds = {{.window = 11}};
  }
  if (row.model == "moe" || row.model == "idle_experts") {
    args.moe = {.experts = 8, .top_k = 2, .normalize = true, .balance_coefficient = 0.1};
  }
  if (row.model == "deepseek") {
    args = std::get<DecoderArgs>(
        model_args({.family = "deepseek_v3", .flavor = "debugmodel_tiny", .vocab_size = kOddVocab, .max_seq_len = row.seq}));
    args.layers = layers;
    args.kind_of_layer.resize(layers, 1);
  }
  if (row.model == "gpt_oss") {
    args.attention_sinks = true;
    args.gate = Gate::kClampedSilu;
    args.moe = {.experts = 8, .top_k = 2, .normalize = true, .has_biases = true};
  }
  auto model = build_model(args);
  for (Parameter& parameter : model->parameters()) {
    if (args.attention_sinks && parameter.initializer.kind == Initializer::Kind::kZeros) {
      parameter.initializer = Initializer::normal(0.5);  // so that a wrong slice of sinks or biases shows
    }
    if (row.model == "idle_experts" && parameter.name.ends_with("router.weight")) {
      parameter.initializer = Initializer::zeros();  // at first every token goes to experts 0 and 1
    }
  }
  return model;
}

// Packed documents of random lengths. The first two rows of a step have no targets, the others more and more.
Microbatch microbatch_of(const Row& row, std::int64_t step, std::int64_t first) {
  Batch batch;
  batch.rows = row.rows;
  batch.seq_len = row.seq;
  for (std::int64_t r = first; r < first + row.rows; ++r) {
    for (std::int32_t t = 0, start = 0; t < row.seq; ++t) {
      const auto place = static_cast<std::uint64_t>((step * kRows + r) * row.seq + t);
      const bool is_target = uniform(3, place) * 8 < static_cast<double>(r - 1);
      start = uniform(4, place) * static_cast<double>(row.seq) < 2 ? t : start;
      batch.tokens.push_back(static_cast<std::int32_t>(uniform(1, place) * kOddVocab));
      batch.labels.push_back(is_target ? static_cast<std::int32_t>(uniform(2, place) * kOddVocab) : kIgnoredLabel);
      batch.document_starts.push_back(start);
      batch.valid_labels += is_target ? 1 : 0;
    }
  }
  return to_microbatch(batch, at::kCPU);
}

at::Tensor two_passes(Model& model, const Microbatch& batch) {
  const at::Tensor packed = model.token_logprobs(batch.inputs, batch.labels);
  return (packed * model.token_logprobs({.tokens = batch.inputs.tokens, .document_starts = {}}, batch.labels)).sum();
}

at::Tensor z_loss(Model& model, const Microbatch& batch) {
  const at::Tensor z = model.logits(model.hidden_states(batch.inputs)).logsumexp(-1);
  return cross_entropy(model, batch) + 0.1 * (z.square() * batch.labels.ne(kIgnoredLabel)).sum();
}

using TensorsByName = std::map<std::string, at::Tensor>;

struct Training {
  TensorsByName first_weights = {}, first_gradients = {};
  TensorsByName last_weights = {};
  std::vector<double> losses = {}, norms = {};
  std::vector<std::pair<std::string, double>> first_metrics = {};
  at::Tensor last_logits = {};  // of the gathered model
};

TensorsByName full_tensors(const Model& model, const Layout& layout, bool of_gradients) {
  TensorsByName tensors;
  for (const Parameter& parameter : model.parameters()) {
    Parameter stand_in = parameter;
    stand_in.unit = model.unit_of(parameter);
    if (of_gradients && parameter.kept().numel() > 0) {
      (parameter.is_sharded() ? stand_in.shard : stand_in.tensor) = parameter.kept().grad();
    }
    tensors[parameter.name] = gather_parameter(model, stand_in, layout).clone();
  }
  return tensors;
}

Training train_on(const Row& row, Model& model, const Layout& layout, BatchDimInfo batch) {
  MixedPrecision precision(row.precision, model, at::kCPU);
  model.materialize(at::kCPU, 3);
  model.set_recompute_every(row.recompute_every);
  const auto optimizer = build_optimizer(OptimizerOptions(), trained_parameters(model));
  const LossFunction loss = row.loss == "two_passes" ? two_passes : row.loss == "z_loss" ? z_loss : cross_entropy;
  Training result{.first_weights = full_tensors(model, layout, /*of_gradients=*/false)};
  for (std::int64_t step = 0; step < row.steps; ++step) {
    std::vector<Microbatch> microbatches;
    for (std::int64_t first = batch.rank * row.rows; first < kRows; first += batch.size * row.rows) {
      microbatches.push_back(microbatch_of(row, step, first));
    }
    const StepLosses losses = compute_gradients(model, microbatches, layout, precision, loss);
    const StepTotals totals = compute_global_losses(losses, gradient_norm(model, layout), 0.0, layout);
    EXPECT_EQ(totals.tokens, kRows * row.seq);
    if (step == 0) {
      result.first_gradients = full_tensors(model, layout, /*of_gradients=*/true);
      result.first_metrics = totals.metrics;
      gather_weights(layout);  // training goes on after it
    }
    clip_gradients(model, kMaxNorm, totals.gradient_norm);
    run_optimizer_step(*optimizer, 1e-3, precision, nullptr, totals, Progress());
    result.losses.push_back(totals.loss);
    result.norms.push_back(totals.gradient_norm);
  }
  result.last_weights = full_tensors(model, layout, /*of_gradients=*/false);
  gather_weights(layout);
  const at::NoGradGuard no_grad;
  result.last_logits = model.logits(model.hidden_states(microbatch_of(row, 0, 0).inputs));
  return result;
}

Training train_on_ranks(const Row& row, const World& world) {
  const Mesh mesh(world.ranks(), {{std::string(kDataParallelReplicate), row.replicate},
                                  {std::string(kPipelineParallel), row.pipeline},
                                  {std::string(kExpertParallel), row.expert},
                                  {std::string(kDataParallelShard), row.shard},
                                  {std::string(kContextParallel), row.context},
                                  {std::string(kTensorParallel), row.tensor}});
  const auto model = model_of(row);
  const ParallelOptions options{.accumulate_unsharded = row.accumulate_unsharded, .pipeline = {.schedule = row.schedule}};
  Training result = train_on(row, *model, parallelize(*model, world, mesh, options), batch_dim_info(mesh));
  world.wait_for_all();
  return result;
}

double relative_error(const at::Tensor& found, const at::Tensor& wanted) {
  return (found - wanted).norm().item<double>() / (wanted.norm().item<double>() + 1e-30);
}

void expect_same(const Training& many, const Training& one, bool is_fp32) {
  for (const auto& [name, tensor] : one.first_weights) {
    EXPECT_TRUE(at::equal(many.first_weights.at(name), tensor)) << name;
    EXPECT_LE(relative_error(many.first_gradients.at(name), one.first_gradients.at(name)), is_fp32 ? 1e-5 : 3e-2) << name;
    if (name.ends_with(kChoiceBias)) {
      EXPECT_TRUE(at::equal(many.last_weights.at(name), one.last_weights.at(name))) << name;
      EXPECT_FALSE(at::equal(one.last_weights.at(name), tensor)) << name;
    }
  }
  for (std::size_t i = 0; i < one.first_metrics.size(); ++i) {
    EXPECT_NEAR(many.first_metrics.at(i).second, one.first_metrics[i].second, 1e-4) << one.first_metrics[i].first;
  }
  for (std::size_t step = 0; step < one.losses.size(); ++step) {
    EXPECT_NEAR(many.losses[step] / one.losses[step], 1.0, is_fp32 ? 1e-5 : 2e-3) << "step " << step + 1;
    EXPECT_NEAR(many.norms[step] / one.norms[step], 1.0, is_fp32 ? 1e-4 : 2e-2) << "step " << step + 1;
    EXPECT_GT(one.norms[step], kMaxNorm) << "clipping is not active";
  }
  EXPECT_LE(relative_error(many.last_logits, one.last_logits), is_fp32 ? 1e-3 : 5e-2);
}

class LayoutTable : public testing::TestWithParam<Row> {};

TEST_P(LayoutTable, TrainsAsOneProcess) {
  const Row& row = GetParam();
  const std::vector<int> ends = run_ranks(row.ranks(), [&] {
    const World world({.device = "cpu"});
    at::set_num_threads(1);
    const Training many = train_on_ranks(row, world);
    if (world.rank() == 0) {
      const auto alone = single_rank_group();
      expect_same(many, train_on(row, *model_of(row), Layout(*alone), {}), row.precision == "float32");
    }
  });
  EXPECT_EQ(ends, std::vector<int>(static_cast<std::size_t>(row.ranks()), 0));
}

std::vector<Row> layout_table() {
  const std::string interleaved = "Interleaved1F1B";
  return {
      {.name = "tp2", .tensor = 2, .rows = 3},
      {.name = "tp4_qwen", .tensor = 4, .model = "qwen", .rows = 6},
      {.name = "tp2_gpt2_checkpointed", .tensor = 2, .model = "gpt2", .rows = 3, .recompute_every = 1},
      {.name = "tp2_bf16", .tensor = 2, .rows = 6, .precision = "bfloat16"},
      {.name = "tp2_two_passes", .tensor = 2, .loss = "two_passes", .rows = 6},
      {.name = "pp2", .pipeline = 2, .rows = 2},
      {.name = "pp4_tied", .pipeline = 4, .model = "qwen", .rows = 2},
      {.name = "pp2_interleaved_gpt2", .pipeline = 2, .model = "gpt2", .schedule = interleaved, .rows = 2, .recompute_every = 2},
      {.name = "pp4_interleaved", .pipeline = 4, .schedule = interleaved, .rows = 2},
      {.name = "pp2_gpipe_two_passes", .pipeline = 2, .schedule = "GPipe", .loss = "two_passes", .rows = 4},
      {.name = "pp2_bf16", .pipeline = 2, .rows = 4, .precision = "bfloat16"},
      {.name = "cp2", .context = 2, .rows = 6, .seq = 300},
      {.name = "cp3_window_checkpointed", .context = 3, .model = "qwen", .rows = 6, .recompute_every = 1},
      {.name = "cp2_gpt2_two_passes", .context = 2, .model = "gpt2", .loss = "two_passes", .rows = 6},
      {.name = "cp2_bf16", .context = 2, .rows = 6, .precision = "bfloat16"},
      {.name = "cp2_fp16", .context = 2, .rows = 6, .precision = "float16", .steps = 3},
      {.name = "fsdp2_z_loss", .shard = 2, .loss = "z_loss", .rows = 3},
      {.name = "fsdp2_tied_two_passes", .shard = 2, .model = "qwen", .loss = "two_passes", .rows = 3},
      {.name = "fsdp2_tp2_unsharded", .shard = 2, .tensor = 2, .model = "qwen", .rows = 2, .accumulate_unsharded = true},
      {.name = "fsdp2_tp2_z_loss", .shard = 2, .tensor = 2, .loss = "z_loss", .rows = 3, .recompute_every = 1},
      {.name = "fsdp2_cp2", .shard = 2, .context = 2, .rows = 3},
      {.name = "ddp2_pp2", .replicate = 2, .pipeline = 2, .model = "qwen", .rows = 2},
      {.name = "ddp2_cp2_z_loss", .replicate = 2, .context = 2, .loss = "z_loss", .rows = 3},
      {.name = "moe_fsdp2", .shard = 2, .model = "moe", .rows = 2},
      {.name = "moe_ep2", .expert = 2, .model = "moe", .rows = 3},
      {.name = "moe_ep2_idle_experts", .expert = 2, .model = "idle_experts", .rows = 3, .steps = 1},
      {.name = "moe_ep2_fsdp2_checkpointed", .shard = 2, .expert = 2, .model = "moe", .rows = 3, .recompute_every = 1},
      {.name = "moe_ddp2_ep2_unsharded", .replicate = 2, .expert = 2, .model = "moe", .accumulate_unsharded = true, .steps = 5},
      {.name = "moe_tp2", .tensor = 2, .model = "moe", .rows = 3},
      {.name = "moe_tp2_idle_experts", .tensor = 2, .model = "idle_experts", .rows = 3, .steps = 1},
      {.name = "moe_pp2_interleaved", .pipeline = 2, .model = "moe", .schedule = interleaved, .rows = 2, .steps = 2},
      {.name = "moe_pp2_two_passes", .pipeline = 2, .model = "moe", .loss = "two_passes", .rows = 4, .steps = 2},
      {.name = "moe_cp2_checkpointed", .context = 2, .model = "moe", .rows = 3, .recompute_every = 1},
      {.name = "moe_tp2_pp2_cp2", .tensor = 2, .pipeline = 2, .context = 2, .model = "moe", .rows = 6, .steps = 2},
      {.name = "deepseek_ep2_tp2_fsdp2", .shard = 2, .tensor = 2, .expert = 2, .model = "deepseek", .rows = 3, .steps = 2},
      {.name = "gpt_oss_tp2_cp2", .tensor = 2, .context = 2, .model = "gpt_oss", .rows = 6},
      {.name = "gpt_oss_ep2_fsdp2", .shard = 2, .expert = 2, .model = "gpt_oss", .rows = 3},
      {.name = "fsdp2_tp2_pp2", .shard = 2, .tensor = 2, .pipeline = 2, .model = "qwen", .rows = 3},
      {.name = "hsdp2x2_tp2", .replicate = 2, .shard = 2, .tensor = 2, .rows = 3},
      {.name = "tp2_pp2_cp2", .tensor = 2, .pipeline = 2, .context = 2, .schedule = interleaved, .rows = 6},
  };
}

// Each kind of parallelism alone, and with each other kind.
std::vector<Row> deepseek_table() {
  const std::vector<std::pair<std::string, int Row::*>> kinds = {{"ddp", &Row::replicate}, {"fsdp", &Row::shard},
                                                                 {"tp", &Row::tensor},     {"pp", &Row::pipeline},
                                                                 {"cp", &Row::context},    {"ep", &Row::expert}};
  std::vector<Row> rows;
  for (auto first = kinds.begin(); first != kinds.end(); ++first) {
    for (auto second = first; second != kinds.end(); ++second) {
      Row& row = rows.emplace_back(Row{.name = first->first + "_" + second->first, .model = "deepseek", .rows = 3, .steps = 2});
      row.*first->second = 2;
      row.*second->second = 2;
    }
  }
  return rows;
}

INSTANTIATE_TEST_SUITE_P(Deepseek, LayoutTable, testing::ValuesIn(deepseek_table()),
                         [](const testing::TestParamInfo<Row>& row) { return row.param.name; });
INSTANTIATE_TEST_SUITE_P(Layouts, LayoutTable, testing::ValuesIn(layout_table()),
                         [](const testing::TestParamInfo<Row>& row) { return row.param.name; });

}  // namespace
}  // namespace rhea
