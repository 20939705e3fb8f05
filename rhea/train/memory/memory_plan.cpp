#include "rhea/train/memory/memory_plan.h"

#include "rhea/config/train_config.h"
#include "rhea/models/decoder.h"
#include "rhea/ops/adamw/adamw_step.h"
#include "rhea/ops/cpu/attention.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/optim/parameter_role.h"
#include "rhea/optim/tensor_tasks.h"
#include "rhea/parallel/rank_share.h"
#include "rhea/train/build.h"
#include "rhea/train/memory/gpu_buffers.h"

#include <fmt/format.h>

#include <sys/resource.h>

#include <algorithm>
#include <vector>

namespace rhea {
namespace {

constexpr std::int64_t kFloatBytes = 4;

// Measured: libtorch's code and tables, the tokenizer, the buffers that its matrix products keep.
constexpr std::int64_t kProgram = std::int64_t{160} << 20;

// For each thread beyond the two that kProgram was measured with: its stack, and its packed operands of matmuls.
constexpr std::int64_t kThreadBytes = std::int64_t{1536} << 10;

std::int64_t weight_bytes(const MemoryPlanOptions& options) {
  return static_cast<std::int64_t>(c10::elementSize(options.weight_dtype));
}

std::int64_t optimizer_bytes(const MemoryPlanOptions& options, std::int64_t parameters) {
  if (!options.has_8bit_moments) {
    return parameters * kFloatBytes * options.optimizer_slots;
  }
  const std::int64_t moment = parameters + (parameters / ops::kMomentBlock * kFloatBytes);
  return (2 * moment) + (parameters * kFloatBytes * (options.optimizer_slots - 2));
}

// At most so many that their bytes can be counted, which no memory holds.
std::int64_t num_tokens(std::int64_t rows, std::int64_t seq_len) {
  return std::min(rows * seq_len, std::int64_t{1} << 36);
}

int planned_threads(const ModelShape& shape, const MemoryPlanOptions& options) {
  return options.is_on_gpu ? 1 : ops::cpu::threads_for(shape.dim, num_tokens(options.local_batch_size, options.seq_len));
}

// Bytes that the threads need in attention's backward pass. Fine-tuning may lay out the microbatch as one prefix tree.
std::int64_t attention_buffers(const ModelShape& shape, const MemoryPlanOptions& options) {
  const bool is_tree = options.frozen_parameters > 0;
  const std::int64_t kv_heads = std::max<std::int64_t>(1, shape.kv_heads);
  const ops::cpu::AttentionShape attention{
      .pairs = (is_tree ? 1 : options.local_batch_size) * std::max<std::int64_t>(1, kv_heads / options.degrees.tensor),
      .group = std::max<std::int64_t>(1, shape.heads / kv_heads),
      .seq = num_tokens(is_tree ? options.local_batch_size : 1, options.seq_len),
      .head_dim = shape.head_dim};
  return ops::cpu::attention_backward_bytes(attention, planned_threads(shape, options));
}

// Projections that the feed-forward part computes side by side.
std::int64_t num_inner(const ModelShape& shape) {
  return shape.gated ? 2 : 1;
}

// Values that one layer keeps for each token: the inputs of its two norms, query, key, value and the attention's output, gate
// and up. What norms and activation functions make of them is made again in backward.
std::int64_t kept_by_layer(const ModelShape& shape) {
  const std::int64_t q_dim = shape.heads * shape.head_dim, kv_dim = shape.kv_heads * shape.head_dim;
  const std::int64_t attention = shape.dim + 2 * (q_dim + kv_dim) + (shape.qk_norm ? q_dim + kv_dim : 0);
  const std::int64_t feed_forward = shape.dim + num_inner(shape) * shape.hidden_dim;
  return shape.kept_by_layer.value_or(attention + feed_forward);
}

// The same on one rank, for each of its tokens. Context parallelism keeps all keys and values, and the attention's output twice.
std::int64_t kept_on_rank(const ModelShape& shape, const ModelParallelDegrees& degrees) {
  const std::int64_t gathered = (2 * (degrees.context - 1) * shape.kv_heads + shape.heads) * shape.head_dim;
  return (kept_by_layer(shape) + (degrees.context > 1 ? gathered : 0)) / degrees.tensor;
}

// What the matmuls of one tensor-parallel rank see.
ModelShape sliced(ModelShape shape, int tensor_degree) {
  shape.hidden_dim /= tensor_degree;
  shape.vocab_size /= tensor_degree;
  return shape;
}

// Bytes for each token, measured: matrix products in other precisions than float32 widen their factors.
std::int64_t widened_factors(const ModelShape& shape, std::int64_t value_bytes) {
  return value_bytes < kFloatBytes ? 2 * (shape.hidden_dim + shape.dim) * kFloatBytes : 0;
}

// Bytes for each token that a layer's backward pass needs beside what was kept: the gradients of its feed-forward part, one more
// than it has projections, and of what goes in and out.
std::int64_t passing_by_layer(const ModelShape& shape, std::int64_t value_bytes) {
  const std::int64_t gradients = (num_inner(shape) + 1) * shape.hidden_dim + 2 * shape.dim;
  return gradients * value_bytes + widened_factors(shape, value_bytes);
}

// The head and its loss work on a block of logits at a time. In other precisions than float32 they hold an fp32 weight in it,
// twice. A frozen head with fewer bits, as most models are published, is read as it is.
std::int64_t loss_buffers(const Model& model, const ModelShape& shape, const MemoryPlanOptions& options, std::int64_t tokens,
                          std::int64_t value_bytes) {
  constexpr std::int64_t kLogits = std::int64_t{64} << 20, kRows = 1024;
  const at::Tensor& head = model.output_weight().tensor;
  const bool is_compact = options.frozen_parameters > 0 && (head.is_meta() || head.scalar_type() != at::kFloat);
  const std::int64_t weight =
      value_bytes < weight_bytes(options) && !is_compact ? 2 * shape.vocab_size * shape.dim * value_bytes : 0;
  return weight + std::min(kLogits, std::min(tokens, kRows) * shape.vocab_size * kFloatBytes) + tokens * shape.dim * kFloatBytes;
}

// One of the moments of a step at which a rank can need the most, in bytes. Activations go as gradients come.
struct Moment {
  std::int64_t weights = 0, gradients = 0, passes = 0;
  std::int64_t total() const { return weights + gradients + passes; }
};

// The model's whole matrices in bytes, as they are when their layer computes.
struct Wholes {
  std::int64_t layer, head, all;                               // weights, in the precision that they travel in
  std::int64_t layer_gradient, table_gradient, all_gradients;  // in the dtype that is trained
};

Wholes whole_matrices(const ModelShape& shape, const RankShare& share, std::int64_t value_bytes,
                      std::int64_t trained_bytes = kFloatBytes) {
  const std::int64_t table = share.tables > 0 ? shape.vocab_size * shape.dim : 0;
  const std::int64_t all = share.matrices - share.foreign_experts + share.replicated;
  const std::int64_t layer = share.largest_layer;
  return {.layer = layer * value_bytes,
          .head = table * (shape.tied ? trained_bytes : value_bytes),
          .all = all * value_bytes,
          .layer_gradient = layer * trained_bytes,
          .table_gradient = table * trained_bytes,
          .all_gradients = all * trained_bytes};
}

// Bytes that arrive while a tensor of so many is summed over ranks.
std::int64_t from_others(std::int64_t gradient, int ranks) {
  return gradient / ranks * (ranks - 1);
}

// The loss, the last layer and the end of a backward pass whose weights several ranks share. `own`: the gradients that a rank
// keeps; `passes`: activations and buffers.
std::vector<Moment> shared_backward(const Wholes& whole, const MemoryPlanOptions& options, bool is_tied, std::int64_t own,
                                    std::int64_t passes) {
  const bool keeps_whole = options.accumulates && options.keeps_whole_gradients;
  const std::int64_t earlier = keeps_whole ? whole.all_gradients : options.accumulates ? own : 0;
  const std::int64_t head_on_its_way = whole.table_gradient + (is_tied ? 0 : from_others(whole.table_gradient, options.shards));
  const std::int64_t arriving = from_others(whole.table_gradient, options.shards);
  std::vector<Moment> moments = {
      {.weights = whole.head + whole.layer, .gradients = earlier + whole.table_gradient, .passes = passes},
      {.weights = 2 * whole.layer, .gradients = earlier + head_on_its_way + whole.layer_gradient, .passes = passes},
      // The embedding comes last. Its own gradient lies there until the sum is made.
      {.gradients = (keeps_whole ? whole.all_gradients : own + arriving) + arriving},
  };
  if (options.ends_whole) {
    moments.push_back({.weights = whole.all, .gradients = own});
  }
  for (Moment& moment : moments) {
    moment.weights = options.keeps_whole_weights ? whole.all : moment.weights;
  }
  return moments;
}

// The same where a rank has the whole model. `head`: the gradients of the output matrix, which are there first.
std::vector<Moment> plain_backward(const MemoryPlanOptions& options, std::int64_t head, std::int64_t own, std::int64_t passes) {
  return {{.gradients = (options.accumulates ? own : 0) + head, .passes = passes},
          {.gradients = own + from_others(head, options.replicas)}};
}

struct MuonBytes {
  std::int64_t matrices = 0;  // all that Muon updates, unsharded
  std::int64_t buffers = 0;   // while it updates the largest, or a small one on each thread
};

MuonBytes muon_bytes(const Model& model, const MemoryPlanOptions& options) {
  MuonBytes bytes;
  const int threads = planned_threads(model.shape(), options);
  int small_matrices = 0;
  for (const Parameter& parameter : model.parameters()) {
    const bool is_trained = options.frozen_parameters == 0 || parameter.is_trained();
    if (!is_trained || role_of(parameter.name, std::ssize(parameter.shape)) != ParameterRole::kHiddenMatrix) {
      continue;
    }
    // The input, two iterates and a packed operand; under FSDP also the gathered weight, gradient and momentum. Beside them, a
    // Gram matrix and its polynomial.
    const std::int64_t copies = options.shards > 1 ? 7 : 4, side = std::ranges::min(parameter.shape);
    bytes.matrices += parameter.numel() * kFloatBytes;
    const int at_once = parameter.numel() <= kLargestTensorTask ? std::min(++small_matrices, threads) : 1;
    bytes.buffers = std::max(bytes.buffers, at_once * (copies * parameter.numel() + 2 * side * side) * kFloatBytes);
  }
  return bytes;
}

// The outputs of a token's experts, which the routed operation of a CPU holds for only one layer at a time, in fp32.
struct RoutedOutputs {
  std::int64_t of_layer = 0;
  std::int64_t of_average_layer = 0;
};

RoutedOutputs routed_outputs(const Model& model, const MemoryPlanOptions& options) {
  const auto* decoder = dynamic_cast<const Decoder*>(&model);
  const bool has_kernels = options.compute_dtype == at::kFloat || options.compute_dtype == at::kBFloat16;
  const bool splits_experts = options.degrees.expert > 1 || options.degrees.tensor > 1;
  if (decoder == nullptr || options.is_on_gpu || splits_experts || !has_kernels) {
    return {};
  }
  const DecoderArgs& args = decoder->args();
  std::int64_t layers = 0;
  for (std::int64_t layer = 0; layer < args.layers; ++layer) {
    layers += args.has_experts(args.kind(layer)) ? 1 : 0;
  }
  const std::int64_t values = args.moe.top_k * args.dim;
  return {.of_layer = values, .of_average_layer = values * layers / std::max<std::int64_t>(1, args.layers)};
}

// Values that a layer keeps for each token, unless it is recomputed.
std::int64_t kept_per_token(const Model& model, const MemoryPlanOptions& options) {
  const std::int64_t kept = kept_on_rank(model.shape(), options.degrees);
  if (!options.is_on_gpu) {
    return kept - routed_outputs(model, options).of_average_layer;
  }
  const std::int64_t tokens =
      std::max<std::int64_t>(1, num_tokens(options.local_batch_size, options.seq_len) / options.degrees.context);
  return kept +
         gpu_kept_by_layer(model, options, tokens) / tokens / static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));
}

// Values that a stage keeps for each token of a microbatch until its backward pass.
std::int64_t kept_by_stage(const Model& model, const PipelineStage& stage, const MemoryPlanOptions& options) {
  const ModelShape& shape = model.shape();
  const std::int64_t of_layer = kept_per_token(model, options);
  const std::int64_t between = shape.dim / options.degrees.tensor;
  std::int64_t kept = 2 * between;
  for (std::int64_t layer = 0; layer < shape.layers; ++layer) {
    const bool is_recomputed = options.recompute_every > 0 && layer % options.recompute_every == 0;
    if (stage.has(layer + 1)) {
      kept += is_recomputed ? between : of_layer;
    }
  }
  return kept;
}

// A pipeline has several microbatches between forward and backward. Each has its own gradient of the head by then; one of those
// counts among the gradients.
std::int64_t activations_on_rank(const Model& model, const RankShare& share, const MemoryPlanOptions& options,
                                 std::int64_t bytes_per_value, std::int64_t head) {
  if (share.stages.size() == 1) {
    return kept_by_stage(model, share.stages.front(), options) * bytes_per_value;
  }
  std::vector<double> sizes;
  for (const PipelineStage& stage : share.stages) {
    sizes.push_back(static_cast<double>(kept_by_stage(model, stage, options) * bytes_per_value));
  }
  sizes.back() += static_cast<double>(head);
  const Schedule schedule = build_schedule(options.pipeline.schedule, options.degrees.pipeline, static_cast<int>(sizes.size()),
                                           static_cast<int>(options.microbatches));
  return static_cast<std::int64_t>(peak_in_flight(schedule[share.pipeline_rank], sizes)) - (share.has_head ? head : 0);
}

// The shards count the ranks of expert parallelism too, among which `matrices` has all experts.
std::int64_t kept_elements(const RankShare& share, int shards) {
  return (share.matrices / shards) + share.replicated;
}

// With sharding: a rank's shards, and the two units that are all-gathered at a time, or all of its stages. Without, a CPU maps
// only what its rank reads.
std::int64_t frozen_on_rank(const Model& model, const RankShare& share, const MemoryPlanOptions& options) {
  if (options.frozen_shards == 0 && (options.is_on_gpu || options.degrees.tensor * options.degrees.pipeline == 1)) {
    return options.frozen_bytes;
  }
  const Wholes whole = whole_matrices(sliced(model.shape(), options.degrees.tensor), share, /*value_bytes=*/1);
  const bool stays = options.keeps_whole_weights || share.stages.size() > 1;
  const std::int64_t gathered = stays ? whole.all : whole.table_gradient / kFloatBytes + 2 * whole.layer;
  const std::int64_t elements =
      kept_elements(share, std::max(1, options.frozen_shards)) + (options.frozen_shards > 1 ? gathered : 0);
  return static_cast<std::int64_t>(static_cast<double>(options.frozen_bytes) * static_cast<double>(elements) /
                                   static_cast<double>(model.num_parameters()));
}

// What the passes need beside activations and gradients, in bytes.
struct PassBuffers {
  std::int64_t layer = 0, loss = 0, validation = 0;
};

// Validation keeps the values of one layer at a time.
PassBuffers pass_buffers(const Model& model, const ModelShape& shape, const MemoryPlanOptions& options) {
  const std::int64_t tokens = num_tokens(options.local_batch_size, options.seq_len) / options.degrees.context;
  const std::int64_t scored = num_tokens(options.validation_rows, options.seq_len) / options.degrees.context;
  const auto value_bytes = static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));
  const std::int64_t recomputed = options.recompute_every > 0 ? tokens * kept_per_token(model, options) * value_bytes : 0;
  const std::int64_t scored_layer = scored * kept_on_rank(model.shape(), options.degrees) * value_bytes;
  if (options.is_on_gpu) {
    return {.layer = recomputed + gpu_layer_buffers(model, shape, options, tokens),
            .loss = gpu_loss_buffers(model, shape, options, tokens, /*trains_head=*/options.frozen_parameters == 0),
            .validation = std::max(scored_layer + scored * shape.hidden_dim * value_bytes,
                                   gpu_loss_buffers(model, shape, options, scored, /*trains_head=*/false))};
  }
  const std::int64_t passing = passing_by_layer(shape, value_bytes) + (routed_outputs(model, options).of_layer * kFloatBytes);
  return {.layer = recomputed + std::max(tokens * passing, attention_buffers(shape, options)),
          .loss = loss_buffers(model, shape, options, tokens, value_bytes),
          .validation = std::max(scored_layer + scored * widened_factors(shape, value_bytes),
                                 loss_buffers(model, shape, options, scored, value_bytes))};
}

// A checkpoint that is being loaded takes address space, but little memory.
bool has_address_space_limit() {
  rlimit limit{};
  return getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

MemoryPlan plan_rank(const Model& model, const RankShare& share, const MemoryPlanOptions& options) {
  const ModelParallelDegrees& degrees = options.degrees;
  const ModelShape shape = sliced(model.shape(), degrees.tensor);
  const bool has_adapter = options.frozen_parameters > 0;
  const std::int64_t parameters =
      has_adapter ? model.num_parameters() - options.frozen_parameters : kept_elements(share, options.shards);
  const std::int64_t trained = weight_bytes(options) * parameters;
  const std::int64_t tokens = num_tokens(options.local_batch_size, options.seq_len) / degrees.context;
  const auto value_bytes = static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));

  MemoryPlan plan;
  plan.program = kProgram + kThreadBytes * std::max(0, planned_threads(shape, options) - 2);
  const MuonBytes muon = options.uses_muon ? muon_bytes(model, options) : MuonBytes();
  const std::int64_t muon_here = has_adapter ? muon.matrices : muon.matrices / shape.layers * share.layers / degrees.tensor;
  plan.optimizer = optimizer_bytes(options, parameters) - muon_here / options.shards;
  const std::int64_t weights = trained + frozen_on_rank(model, share, options), saved = trained + plan.optimizer;
  plan.checkpoint = options.saves_copies ? saved : 0;

  const std::int64_t head = has_adapter || share.tables == 0 ? 0 : shape.vocab_size * shape.dim * weight_bytes(options);
  plan.activations = activations_on_rank(model, share, options, tokens * value_bytes, head);
  const PassBuffers buffers = pass_buffers(model, shape, options);
  plan.buffers = std::max(buffers.layer, share.has_head ? buffers.loss : 0);

  const std::int64_t passes = plan.activations + plan.buffers;
  const Wholes whole = whole_matrices(shape, share, std::min(value_bytes, weight_bytes(options)), weight_bytes(options));
  const std::vector<Moment> moments = options.shards == 1 ? plain_backward(options, head, trained, passes)
                                                          : shared_backward(whole, options, shape.tied, trained, passes);
  plan.buffers = std::max(plan.buffers, muon.buffers);
  std::int64_t training = trained + muon.buffers, borrowed = 0;  // the optimizer's step has all gradients
  if (options.is_on_gpu) {
    training = std::max(training, trained + buffers.layer);  // so has the last backward pass, nearly
    training = std::max(training, trained + gpu_optimizer_buffers(options));
  }
  for (const Moment& moment : moments) {
    training = std::max(training, moment.total());
    borrowed = std::max(borrowed, moment.weights);
    plan.gradients = std::max(plan.gradients, moment.gradients);
  }
  plan.weights = weights + borrowed;

  // Validation finds the gradients of the step before.
  const std::int64_t validation = trained + borrowed + buffers.validation;
  // Resuming maps a checkpoint before there are gradients.
  const std::int64_t resuming = options.saves ? saved : 0;
  plan.peak = plan.program + weights + plan.optimizer +
              std::max(plan.checkpoint + std::max(training, options.validation_rows > 0 ? validation : 0), resuming);
  if (options.is_on_gpu) {
    const std::int64_t lost = gpu_fragmentation(plan.peak, /*transient=*/training);
    plan.program += lost;
    plan.peak += lost;
  }
  return plan;
}

}  // namespace

MemoryPlan plan_memory(const Model& model, const MemoryPlanOptions& options) {
  MemoryPlan largest;
  for (const RankShare& share : rank_shares(model, options.degrees, options.pipeline)) {
    const MemoryPlan plan = plan_rank(model, share, options);
    largest = plan.peak > largest.peak ? plan : largest;
  }
  return largest;
}

MemoryPlanOptions memory_plan_options(const TrainConfig& config, const Model& model, int ranks, at::Device device) {
  const bool is_adam = config.optimizer.name != "SGD";
  std::int64_t frozen = 0, frozen_bytes = 0;
  for (const Parameter& parameter : model.parameters()) {
    if (!parameter.is_trained()) {
      frozen += parameter.numel();
      frozen_bytes += static_cast<std::int64_t>(
          (parameter.host.tensor.defined() ? parameter.host : parameter.stored_weight()).tensor.nbytes());
    }
  }
  const bool has_trained = frozen < model.num_parameters();  // else these are shapes, or not made trainable yet
  const bool has_adapter = has_trained && frozen > 0;        // which every rank has whole
  const DataParallelDegrees degrees = data_parallel_degrees(config.parallelism, ranks);
  const ModelParallelDegrees model_degrees = model_parallel_degrees(config.parallelism);
  check_parallelism(model, model_degrees, parallel_options(config).pipeline);
  const int shards = degrees.fsdp_size(model_degrees.context);
  const std::int64_t microbatches = config.training.global_batch_size / (config.training.local_batch_size * degrees.size());
  const bool trains_bfloat16 = config.training.dtype == "bfloat16";  // never with float16
  const bool has_pipeline = model_degrees.pipeline > 1;
  return {.frozen_parameters = has_trained ? frozen : 0,
          .frozen_bytes = has_trained ? frozen_bytes : 0,
          .local_batch_size = config.training.local_batch_size,
          .seq_len = config.training.seq_len,
          .accumulates = config.training.global_batch_size > config.training.local_batch_size * degrees.size() || has_pipeline,
          .replicas = has_adapter ? ranks : degrees.size() * model_degrees.context / shards,
          .shards = has_adapter ? 1 : shards,
          .keeps_whole_weights = config.parallelism.fsdp_reshard_after_forward == "never" || has_pipeline,
          .keeps_whole_gradients = config.training.accumulate_unsharded || has_pipeline,
          .compute_dtype = trains_bfloat16 && model.compute_dtype() == at::kHalf ? at::kFloat : model.compute_dtype(),
          .recompute_every = recompute_every(config.activation_checkpoint),
          .optimizer_slots = (is_adam                         ? 2
                              : config.optimizer.momentum > 0 ? 1
                                                              : 0) +
                             config.copies_of_weights(),
          .validation_rows = config.validation.enable ? config.validation.local_batch_size : 0,
          .saves = device.is_cpu() && config.checkpoint.enable && has_address_space_limit(),
          .saves_copies = device.is_cpu() && config.checkpoint.enable && config.checkpoint.async_mode == "async",
          .uses_muon = config.optimizer.name == "Muon",
          .degrees = model_degrees,
          .pipeline = parallel_options(config).pipeline,
          .microbatches = std::max<std::int64_t>(microbatches, 1),
          .frozen_shards = shards_frozen_weights(config, device) ? shards : 0,
          .is_on_gpu = device.is_cuda(),
          .weight_dtype = trains_bfloat16 ? at::kBFloat16 : at::kFloat,
          .has_8bit_moments = config.optimizer.name == "AdamW8bit"};
}

std::string to_line(const MemoryPlan& plan) {
  std::string line;
  const auto add = [&line](std::string_view name, std::int64_t bytes) {
    if (bytes > 0) {
      line += fmt::format("{}{} {:.2f}", line.empty() ? "" : ", ", name, static_cast<double>(bytes) / (1 << 30));
    }
  };
  add("weights", plan.weights);
  add("gradients", plan.gradients);
  add("optimizer", plan.optimizer);
  add("activations", plan.activations);
  add("buffers", plan.buffers);
  add("checkpoint copy", plan.checkpoint);
  add("program", plan.program);
  return fmt::format("{}; {:.2f} GiB at most", line, static_cast<double>(plan.peak) / (1 << 30));
}

}  // namespace rhea
