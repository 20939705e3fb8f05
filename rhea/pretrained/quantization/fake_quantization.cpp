// The base that a run compares with, and the reference of DPO and GRPO, are rounded to the same type. An F32 export holds the
// rounded values, and another quantized type would round them again. Continuing an adapter takes a tenth of the default learning
// rate, because the full rate would undo the first run's decay. On a GPU, the weights would be quantized on the CPU in every
// step; that has not been run.
#include "rhea/pretrained/quantization/fake_quantization.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/quantization/straight_through.h"
#include "rhea/peft/lora.h"
#include "rhea/pretrained/quantization/quantize_model.h"

#include <algorithm>
#include <memory>

namespace rhea {
namespace {

// The blocks of one matrix. They are computed once per step, not for each microbatch or generated token. Optimizers and
// checkpoints write to the weights directly, so a hash tells when those have changed.
class BlockCache {
 public:
  const at::Tensor& blocks(at::TensorList sources, const std::function<at::Tensor()>& quantize) {
    Xxh64 hash;
    for (const at::Tensor& source : sources) {
      if (source.defined() && source.requires_grad()) {
        const at::Tensor values = source.detach().cpu().contiguous();
        hash.update(values.const_data_ptr(), values.nbytes());
      } else if (source.defined()) {  // a frozen weight changes only by being replaced, as in a merge
        const void* address = source.const_data_ptr();
        hash.update(static_cast<const void*>(&address), sizeof address);
      }
    }
    if (!blocks_.defined() || hash.digest() != digest_) {
      blocks_ = quantize();
      digest_ = hash.digest();
    }
    return blocks_;
  }

 private:
  at::Tensor blocks_;
  std::uint64_t digest_ = 0;
};

// Returns the values of `blocks`, whose gradient goes to `trained`.
at::Tensor straight_through(const at::Tensor& trained, const at::Tensor& blocks, GgmlType type) {
  const at::Tensor values = ops::Weight(blocks, type).unpacked(at::kFloat);
  return ops::with_gradient("straight_through", {trained}, {values}, [](at::TensorList grad) { return grad.vec(); })[0];
}

at::Tensor run_quantized(const Linear& linear, const ops::Recomputable& x, GgmlType type, BlockCache& cache) {
  const ops::Weight stored = linear.weight->stored_weight();
  const ops::LowRank adapter = linear.addition ? *linear.addition : ops::LowRank();
  ops::Weight quantized = stored;
  quantized.tensor =
      cache.blocks({stored.tensor, adapter.down, adapter.up}, [&] { return quantize_matrix(merged_weight(linear), type); });
  quantized.blocks = type;
  const at::Tensor bias = linear.bias != nullptr ? linear.bias->tensor : at::Tensor();
  return ops::straight_through_linear(x, quantized, stored, bias, linear.addition.get());
}

// For embedding tables, the head and experts.
ops::Weight quantized_table(ops::Weight weight, GgmlType type, BlockCache& cache) {
  if (const auto rows = weight.token_rows) {
    const at::Tensor values = straight_through(rows->values, quantize_matrix(rows->values, type), type);
    weight.token_rows = std::make_shared<const ops::TokenRows>(ops::TokenRows{.ids = rows->ids, .values = values});
  }
  if (weight.blocks == type) {
    return weight;
  }
  const at::Tensor blocks = cache.blocks({weight.tensor}, [&] { return quantize_matrix(weight, type); });
  if (ops::needs_gradient({weight.tensor})) {
    weight.tensor = straight_through(weight.tensor, blocks, type);
  } else {
    weight.tensor = blocks;
    weight.blocks = type;
  }
  return weight;
}

}  // namespace

void require_finer_weights(const Model& model, const TensorTypes& types) {
  const auto has_its_type = [&](const Linear& linear) {
    const auto type = types.find(linear.weight->name);
    return type != types.end() && linear.weight->blocks == type->second;
  };
  // A few may have it, because the K types fall back to Q8_0.
  if (2 * std::ranges::count_if(model.linears(), has_its_type) > std::ssize(model.linears())) {
    const Linear& first = *std::ranges::find_if(model.linears(), has_its_type);
    fail_usage(
        "model.qat: {} is {} already, so rounding would undo the updates. Start from unquantized weights without "
        "model.quantize, or leave out model.qat",
        first.name, ggml_block(*first.weight->blocks).name);
  }
}

void check_adapter_for_qat(const Model& model) {
  if (std::ranges::any_of(model.linears(), [](const Linear& linear) { return linear.addition && linear.addition->magnitude; })) {
    fail_usage("model.qat cannot train a DoRA adapter. Merge it first with rhea export, or use adapter.kind=lora");
  }
  if (has_moe_adapter(model)) {
    fail_usage("model.qat cannot train adapters on experts. Merge them first with rhea export, or leave out model.qat");
  }
}

void add_fake_quantization(Model& model, const TensorTypes& types) {
  check_adapter_for_qat(model);
  if (std::ranges::none_of(types, [](const auto& entry) { return is_quantized(entry.second); })) {
    fail_usage("model.qat would have no effect: the widths of this model's layers are not multiples of 32");
  }
  for (Parameter& parameter : model.parameters()) {
    const auto found = types.find(parameter.name);
    if (found == types.end() || !is_quantized(found->second)) {
      continue;
    }
    const GgmlType type = found->second;
    const auto cache = std::make_shared<BlockCache>();
    const auto linear = std::ranges::find(model.linears(), &parameter, &Linear::weight);
    if (linear == model.linears().end()) {
      parameter.parametrization = [type, cache](const ops::Weight& stored) { return quantized_table(stored, type, *cache); };
    } else {
      linear->replacement = [&layer = *linear, type, cache](const ops::Recomputable& x) {
        return run_quantized(layer, x, type, *cache);
      };
    }
  }
}

}  // namespace rhea
