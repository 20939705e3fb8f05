#include "rhea/train/memory/finetune_plan.h"

#include "rhea/models/model.h"
#include "rhea/peft/lora.h"
#include "rhea/pretrained/quantize_on_load.h"

#include <algorithm>

namespace rhea {
namespace {

// Numbers that the adapter adds to the model.
std::int64_t adapter_parameters(const LoraConfig& adapter, const Model& model) {
  std::int64_t count = 0;
  for (const Linear& linear : model.linears()) {
    if (gets_lora(linear, adapter.targets)) {
      count +=
          adapter.rank * (linear.weight->shape[0] + linear.weight->shape[1]) + (adapter.is_dora() ? linear.weight->shape[0] : 0);
    }
  }
  return count;
}

std::int64_t frozen_bytes_of(const Parameter& parameter, const Model& model, const std::string& quantization) {
  if (!parameter.tensor.is_meta()) {
    return static_cast<std::int64_t>(parameter.tensor.nbytes());
  }
  const auto type = is_quantizable(model, parameter) ? quantization_type(quantization) : std::nullopt;
  const GgmlBlock block = ggml_block(type.value_or(GgmlType::kBF16));  // as most models are published
  return parameter.numel() / block.elements * block.bytes;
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

// A reference costs nothing where it shares a LoRA model's unsharded frozen weights. With QAT, it has blocks of its own.
void add_unsharded_models(MemoryPlan& plan, const UnshardedModels& unsharded, const Model& model,
                          const MemoryPlanOptions& options, bool is_qat) {
  const bool is_full = options.frozen_parameters == 0;
  const std::int64_t frozen_copy = options.frozen_shards > 0 ? options.frozen_bytes : 0;
  const std::int64_t loaded = is_full ? 2 * model.num_parameters() : frozen_copy;  // 16-bit, as most models are published
  const std::int64_t reference = is_qat ? std::max(loaded, model.num_parameters()) : loaded;
  if (unsharded.generates) {
    const bool is_gathered = options.shards > 1 && !options.keeps_whole_weights;
    const auto value_bytes = static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));
    add_weights(plan, is_full ? (is_gathered ? model.num_parameters() * value_bytes : 0) : frozen_copy);
  }
  if (unsharded.reference == UnshardedModels::Reference::kInEveryStep) {
    add_weights(plan, reference);
  } else if (unsharded.reference == UnshardedModels::Reference::kBeforeTraining) {  // without gradients and activations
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
  add_weights(plan, config.extra_weight_bytes);
  if (config.model.qat != "none") {
    add_weights(plan, qat_bytes(config, model));
  }
  if (config.adapter.is_dora()) {
    add_dora_memory(plan, config.adapter, model, options);
  }
  add_unsharded_models(plan, unsharded, model, options, /*is_qat=*/config.model.qat != "none");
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
    for (const Parameter& parameter : base.parameters()) {
      options.frozen_bytes += frozen_bytes_of(parameter, base, config.model.quantize);
    }
  }
  return plan_recipe(config, unsharded, base, options);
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
