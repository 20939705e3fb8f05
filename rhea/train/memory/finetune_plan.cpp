#include "rhea/train/memory/finetune_plan.h"

#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"
#include "rhea/parallel/sharding.h"
#include "rhea/peft/merged_weights.h"
#include "rhea/peft/moe_lora.h"
#include "rhea/pretrained/quantize_on_load.h"
#include "rhea/train/build.h"
#include "rhea/train/memory/packed_weights.h"

#include <algorithm>

namespace rhea {
namespace {

// Numbers that the adapter adds to the model. One that it has already is trained further, whatever the settings say.
std::int64_t adapter_parameters(const LoraConfig& adapter, const Model& model) {
  std::int64_t count = 0;
  if (has_adapted_layers(model)) {
    for (const Parameter& parameter : model.parameters()) {
      count += is_adapter_parameter(parameter) ? parameter.numel() : 0;
    }
    return count;
  }
  for (const Linear& linear : model.linears()) {
    if (gets_lora(linear, adapter.targets)) {
      count +=
          adapter.rank * (linear.weight->shape[0] + linear.weight->shape[1]) + (adapter.is_dora() ? linear.weight->shape[0] : 0);
    }
  }
  for (const auto& layer : moe_linears(model)) {
    const std::int64_t rank =
        expert_lora_rank(model, *layer, {.rank = adapter.rank, .targets = adapter.targets, .expert_rank = adapter.expert_rank});
    count += layer->experts() * rank * (layer->in() + layer->out());
  }
  return count;
}

std::int64_t frozen_bytes_of(const Parameter& parameter, const Model& model, const std::string& quantization) {
  if (!parameter.tensor.is_meta() || parameter.blocks) {
    return static_cast<std::int64_t>(parameter.tensor.nbytes());
  }
  const auto type = is_quantizable(model, parameter) ? quantization_type(quantization) : std::nullopt;
  const GgmlBlock block = ggml_block(type.value_or(GgmlType::kBF16));  // as most models are published
  return parameter.numel() / block.elements * block.bytes;
}

std::int64_t stored_bytes(const FinetuneConfig& config, const Model& base) {
  std::int64_t bytes = 0;
  for (const Parameter& parameter : base.parameters()) {
    bytes += is_adapter_parameter(parameter) ? 0 : frozen_bytes_of(parameter, base, config.model.quantize);
  }
  return bytes;
}

// DoRA keeps the output of each adapted layer for backward, and a copy of the adapter beside its cached norms.
void add_dora_memory(MemoryPlan& plan, const LoraConfig& adapter, const Model& model, const MemoryPlanOptions& options) {
  std::int64_t outputs = 0;
  for (const Linear& linear : model.linears()) {
    outputs += gets_lora(linear, adapter.targets) ? linear.weight->shape[0] : 0;
  }
  const std::int64_t layers = model.shape().layers, every = options.recompute_every;
  const std::int64_t kept_layers = every > 0 ? layers - ((layers + every - 1) / every) + 1 : layers;
  const std::int64_t activations = options.local_batch_size * options.seq_len * (outputs / layers) * kept_layers *
                                   static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));
  const std::int64_t copy = adapter_parameters(adapter, model) * static_cast<std::int64_t>(sizeof(float));
  plan.activations += activations;
  plan.weights += copy;
  plan.peak += activations + copy;
}

void add_weights(MemoryPlan& plan, std::int64_t bytes) {
  plan.weights += bytes;
  plan.peak += bytes;
}

// Returns 1 if each rank has them whole.
std::int64_t shards_of_frozen_models(const MemoryPlanOptions& options) {
  return std::max(1, options.frozen_shards * options.degrees.tensor * options.degrees.pipeline);
}

// A reference shares a LoRA model's frozen weights, sharded or not. With QAT, it has blocks of its own. Before training, what
// FSDP gathers of it takes the place of the trained model's layers.
std::int64_t reference_bytes(const Model& model, const MemoryPlanOptions& options, bool is_qat, bool runs_in_steps) {
  const bool is_full = options.frozen_parameters == 0;
  const std::int64_t whole = is_full ? 2 * model.num_parameters() : options.frozen_bytes;  // 16-bit, as most models are published
  std::int64_t bytes = is_full ? whole / shards_of_frozen_models(options) : 0;
  if (runs_in_steps && options.frozen_shards > 1) {
    bytes += gathered_at_once(model, whole) / options.degrees.tensor;
  }
  return is_qat ? std::max(bytes, model.num_parameters()) : bytes;
}

// What FSDP gathers to sample. Under tensor parallelism, that is the rank's slice.
std::int64_t gathered_policy_bytes(const Model& model, const MemoryPlanOptions& options) {
  if (options.frozen_parameters > 0) {
    return options.frozen_shards > 1 ? options.frozen_bytes / options.degrees.tensor : 0;
  }
  const auto value_bytes = static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));
  return options.shards > 1 && !options.keeps_whole_weights ? model.num_parameters() * value_bytes / options.degrees.tensor : 0;
}

void add_other_models(MemoryPlan& plan, const FinetuneConfig& config, const UnshardedModels& others, const Model& model,
                      const MemoryPlanOptions& options) {
  const std::int64_t teacher_shards = config.extra_gathered_bytes > 0 ? shards_of_frozen_models(options) : 1;
  add_weights(plan, (config.extra_weight_bytes / teacher_shards) + (teacher_shards > 1 ? config.extra_gathered_bytes : 0));
  const bool gathers =
      config.parallelism.inference_weights != "shard" && (model.sharding() == nullptr || model.sharding()->gathers_to_sample);
  if (others.generates && (gathers || options.degrees.tensor > 1)) {
    add_weights(plan, gathered_policy_bytes(model, options));
  }
  const bool runs_in_steps = others.reference == UnshardedModels::Reference::kInEveryStep;
  const std::int64_t reference = reference_bytes(model, options, /*is_qat=*/config.model.qat != "none", runs_in_steps);
  if (runs_in_steps) {
    add_weights(plan, reference);
  } else if (others.reference == UnshardedModels::Reference::kBeforeTraining) {  // without gradients and activations
    plan.peak = std::max(plan.peak, plan.program + plan.weights + plan.optimizer + plan.buffers + reference);
  }
}

// The blocks, at about a byte per weight at most. Trained tables and experts are also dequantized for each forward pass.
std::int64_t qat_bytes(const FinetuneConfig& config, const Model& model) {
  std::int64_t dequantized = model.num_parameters();
  for (const Linear& linear : model.linears()) {
    dequantized -= linear.weight->numel();
  }
  return model.num_parameters() + (config.adapter.is_none() ? dequantized * std::int64_t{sizeof(float)} : 0);
}

MemoryPlan plan_recipe(const FinetuneConfig& config, const UnshardedModels& unsharded, const Model& model,
                       MemoryPlanOptions options) {
  options.has_teacher = config.extra_weight_bytes > 0;
  MemoryPlan plan = plan_memory(model, options);
  add_weights(plan, added_by_packed_weights(model));
  if (config.model.qat != "none") {
    add_weights(plan, qat_bytes(config, model));
  }
  if (config.adapter.is_dora()) {
    add_dora_memory(plan, config.adapter, model, options);
  }
  add_other_models(plan, config, unsharded, model, options);
  return plan;
}

}  // namespace

MemoryPlan plan_from_base(const FinetuneConfig& config, const UnshardedModels& unsharded, const Model& base, int ranks,
                          at::Device device) {
  MemoryPlanOptions options = memory_plan_options(config, base, ranks, device);
  options.frozen_parameters = options.frozen_bytes = 0;
  options.ends_whole = device.is_cpu();  // the result is gathered into host memory
  if (!config.adapter.is_none()) {
    options.shards = 1;  // adapters are small, and frozen weights the mapped file
    options.frozen_parameters = base.num_parameters() - adapter_parameters(config.adapter, base);
    options.frozen_bytes = stored_bytes(config, base);
  }
  return plan_recipe(config, unsharded, base, options);
}

std::int64_t gathered_at_once(const Model& model, std::int64_t bytes) {
  const ModelShape& shape = model.shape();
  const std::int64_t table = shape.vocab_size * shape.dim;
  const std::int64_t layer = (model.num_parameters() - ((shape.tied ? 1 : 2) * table)) / shape.layers;
  const auto elements = static_cast<double>(table + std::max(shape.tied ? 0 : table, 2 * layer));
  return static_cast<std::int64_t>(static_cast<double>(bytes) * elements / static_cast<double>(model.num_parameters()));
}

std::int64_t bytes_to_gather(const FinetuneConfig& config, const Model& base, int ranks, at::Device device) {
  const MemoryPlanOptions options = memory_plan_options(config, base, ranks, device);
  if (!config.adapter.is_none()) {
    return shards_of_frozen_models(options) > 1 ? stored_bytes(config, base) : 0;
  }
  const auto value_bytes = static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));
  const bool is_sharded = ranks > data_parallel_degrees(config.parallelism, ranks).replicate;
  return is_sharded ? (base.num_parameters() * value_bytes) + stored_bytes(config, base) : 0;
}

MemoryPlan plan_run_memory(const TrainConfig& config, const Model& model, int ranks, at::Device device,
                           std::int64_t merged_batches) {
  MemoryPlanOptions options = memory_plan_options(config, model, ranks, device);
  if (merged_batches > 1) {
    options.local_batch_size *= merged_batches;
    options.accumulates = merged_batches < options.microbatches;
  }
  if (const auto* finetune = dynamic_cast<const FinetuneConfig*>(&config)) {
    return plan_recipe(*finetune, finetune->unsharded_models(), model, options);
  }
  return plan_memory(model, options);
}

}  // namespace rhea
