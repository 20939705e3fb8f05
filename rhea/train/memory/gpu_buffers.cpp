#include "rhea/train/memory/gpu_buffers.h"

#include "rhea/models/decoder.h"
#include "rhea/ops/adamw/adamw_step.h"
#include "rhea/ops/device/attention/varlen_batch.h"
#include "rhea/ops/device/loss_blocks.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kFp32Bytes = 4;

std::int64_t compute_bytes(const MemoryPlanOptions& options) {
  return static_cast<std::int64_t>(c10::elementSize(options.compute_dtype));
}

// Returns the width of the delta rule's input; 0 if the model has none.
std::int64_t delta_rule_width(const Model& model) {
  const auto* decoder = dynamic_cast<const Decoder*>(&model);
  return decoder != nullptr && decoder->args().has_mixer(Mixer::kDeltaNet) ? decoder->args().delta_net.qkv_width() : 0;
}

bool is_gathered_in_compute_dtype(const MemoryPlanOptions& options) {
  return options.shards > 1 && options.weight_dtype == at::kFloat;
}

std::int64_t converted_weights(const Model& model, const MemoryPlanOptions& options) {
  if (options.compute_dtype == options.weight_dtype || is_gathered_in_compute_dtype(options)) {
    return 0;
  }
  if (options.frozen_parameters > 0) {
    return model.num_parameters() - options.frozen_parameters;
  }
  std::int64_t elements = 0;
  for (const Linear& linear : model.linears()) {
    elements += linear.weight->numel();
  }
  return elements / options.degrees.tensor;
}

// Returns the elements of the head that exist a second time, in the compute dtype.
std::int64_t converted_head(const Model& model, const ModelShape& shape, const MemoryPlanOptions& options) {
  constexpr std::int64_t kDequantizedPanel = std::int64_t{1} << 26;
  const Parameter& head = model.output_weight();
  const std::int64_t elements = shape.vocab_size * shape.dim;
  if (options.frozen_parameters == 0) {
    const bool is_gathered_converted = is_gathered_in_compute_dtype(options) && !shape.tied;
    return options.compute_dtype == options.weight_dtype || is_gathered_converted ? 0 : elements;
  }
  if (head.blocks) {
    return std::min(elements, kDequantizedPanel);
  }
  if (head.tensor.is_meta()) {  // most models are published in 16 bits
    return options.compute_dtype == at::kFloat ? elements : 0;
  }
  return head.tensor.scalar_type() == options.compute_dtype ? 0 : elements;
}

// Under context parallelism, backward has gradients of all ranks' keys and values: for each query head, and twice in fp32.
std::int64_t context_buffers(const ModelShape& shape, const MemoryPlanOptions& options, std::int64_t tokens) {
  if (options.degrees.context == 1) {
    return 0;
  }
  const std::int64_t of_head = 2 * tokens * options.degrees.context * shape.head_dim / options.degrees.tensor;
  return of_head * (((shape.heads + shape.kv_heads) * compute_bytes(options)) + (2 * shape.kv_heads * kFp32Bytes));
}

}  // namespace

std::int64_t gpu_kept_by_layer(const Model& model, const MemoryPlanOptions& options, std::int64_t tokens) {
  const std::int64_t weights = converted_weights(model, options) / std::max<std::int64_t>(1, model.shape().layers);
  return (weights + tokens * delta_rule_width(model)) * compute_bytes(options);
}

std::int64_t gpu_layer_buffers(const Model& model, const ModelShape& shape, const MemoryPlanOptions& options,
                               std::int64_t tokens) {
  constexpr std::int64_t kDeltaRuleCopies = 10;  // of its input, in fp32
  const std::int64_t queries = tokens * shape.heads * shape.head_dim / options.degrees.tensor;
  const std::int64_t attention = ops::attention_workspace_bytes(queries) + context_buffers(shape, options, tokens);
  const std::int64_t recurrent = tokens * kDeltaRuleCopies * delta_rule_width(model) * kFp32Bytes;
  const std::int64_t matrix = shape.dim * shape.hidden_dim * kFp32Bytes;  // a gradient, or a converted weight
  const std::int64_t feed_forward = 3 * tokens * shape.hidden_dim * compute_bytes(options) + matrix;
  return std::max({attention, recurrent, feed_forward}) + 2 * tokens * shape.dim * compute_bytes(options);
}

std::int64_t gpu_loss_buffers(const Model& model, const ModelShape& shape, const MemoryPlanOptions& options, std::int64_t tokens,
                              bool trains_head) {
  const std::int64_t per_logit = options.has_teacher ? ops::kKlBytesPerLogit : ops::kCrossEntropyBytesPerLogit;
  const std::int64_t block = std::min(tokens, ops::gpu_block_tokens(shape.vocab_size, per_logit, trains_head));
  const std::int64_t slopes = model.output_weight().logit_softcap != 0 ? kFp32Bytes : 0;
  const std::int64_t hidden = (tokens + block) * shape.dim * (kFp32Bytes + compute_bytes(options));
  return block * shape.vocab_size * (per_logit + slopes) + hidden +
         converted_head(model, shape, options) * compute_bytes(options);
}

std::int64_t gpu_optimizer_buffers(const MemoryPlanOptions& options) {
  const bool is_compact = options.has_8bit_moments || options.weight_dtype != at::kFloat;
  return is_compact ? ops::kAdamWChunkElements * ops::kAdamWChunkBytesPerElement : 0;
}

std::int64_t gpu_fragmentation(std::int64_t peak, std::int64_t transient) {
  return peak / 50 + transient / 20;
}

}  // namespace rhea
