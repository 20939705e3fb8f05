#include "rhea/pretrained/integer_inference.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/core/error.h"
#include "rhea/inference/cache_size.h"
#include "rhea/models/model.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/panel_cache.h"
#include "rhea/parallel/lockstep.h"

#include <algorithm>

namespace rhea {
namespace {

using enum ops::MatmulFormat;

bool can_pack_matrix(const Parameter& matrix) {
  const at::Tensor& tensor = matrix.tensor;
  const bool is_whole = tensor.dim() == 2 && tensor.sizes() == matrix.shape && tensor.storage().nbytes() > 0;
  return is_whole && !matrix.blocks && !matrix.parametrization && matrix.stored_weight().has_kernels();
}

bool can_pack_layer(const Linear& linear) {
  return !linear.replacement && linear.slices == 1 && can_pack_matrix(*linear.weight);
}

std::int64_t packed_bytes(const Model& model, bool layers_in_int8) {
  const std::int64_t value_bytes = layers_in_int8 ? 1 : 2;
  std::int64_t bytes = can_pack_matrix(model.output_weight()) ? 2 * model.output_weight().numel() : 0;
  for (const Linear& linear : model.linears()) {
    bytes += can_pack_layer(linear) ? value_bytes * linear.weight->numel() : 0;
  }
  return bytes;
}

// Weights that are being trained stay beside their copy, which a run's memory plan does not count.
bool has_memory_to_pack(const Model& model, bool layers_in_int8) {
  const bool is_trained = std::ranges::any_of(model.linears(), [](const Linear& linear) { return linear.weight->is_trained(); });
  const std::int64_t needed = (is_trained ? 8 : 2) * packed_bytes(model, layers_in_int8);
  return needed <= free_bytes_for_inference(model.device(), needed);
}

bool is_automatic_dtype(std::string_view dtype) {
  return dtype == "auto" || dtype == "default";
}

// Packs now, so that the memory is known before a KV cache is sized.
std::shared_ptr<ops::PanelCache> packed_now(const Parameter& matrix, ops::PanelCache::Options options) {
  auto cache = std::make_shared<ops::PanelCache>(std::move(options));
  cache->follow(matrix.tensor);
  if (cache->options().keeps) {
    cache->panels(matrix.stored_weight(), /*is_forward=*/true, *ops::cpu::checked_kernel(cache->options().format));
  }
  return cache;
}

void pack_matrices(Model& model, bool layers_in_int8, bool keeps) {
  ops::PanelCache::Options options{.keeps = keeps, .release_source = PageUnmapper()};
  // The head is the largest matrix, so it is packed before the others take memory.
  for (Parameter& head : model.parameters()) {
    if (&head == &model.output_weight() && can_pack_matrix(head)) {
      head.formats = {.forward = kInt16, .is_for_inference = true};
      head.panels = options.keeps ? packed_now(head, options) : nullptr;
    }
  }
  options.format = layers_in_int8 ? kInt8 : kInt16;
  for (Linear& linear : model.linears()) {
    options.merged = linear.addition;
    linear.merged = can_pack_layer(linear) ? packed_now(*linear.weight, options) : nullptr;
  }
}

}  // namespace

// Once packed, int16 also gains with AVX-512 that lacks VNNI.
bool gains_from_int16(const Model& model) {
  return model.device().is_cpu() && model.shape().dim >= ops::kLeastIntegerWidth && ops::cpu::checked_kernel(kInt16) != nullptr &&
         (ops::cpu::int16_is_faster() || ops::cpu::has_avx512());
}

bool infers_in_integers(std::string_view dtype, const Model& model) {
  if (is_automatic_dtype(dtype)) {
    return gains_from_int16(model) && (is_in_lockstep(model) || has_memory_to_pack(model, /*layers_in_int8=*/false));
  }
  return dtype == "int16" || dtype == "int8";
}

std::unique_ptr<IntegerInference> use_scoring_precision(Model& model) {
  return gains_from_int16(model) ? std::make_unique<IntegerInference>(model) : nullptr;
}

std::string integer_precision_name(std::string_view dtype) {
  return dtype == "int8" ? "int8" : "int16";
}

IntegerInference::IntegerInference(Model& model, std::string_view dtype) : model_(&model), dtype_(model.compute_dtype()) {
  if (dtype == "int8") {
    ops::cpu::require_kernel(kInt8, model.device());
    if (std::ranges::none_of(model.linears(), can_pack_layer)) {
      fail_usage("the dtype int8 is for unquantized weights: leave it out with a QLoRA or QAT run, or a quantized GGUF file");
    }
  }
  ops::cpu::require_kernel(kInt16, model.device());
  for (Parameter& parameter : model.parameters()) {
    if (parameter.panels) {
      parameter.panels->forget(/*is_forward=*/true);  // which makes room for the merged copy
    }
    // With the formats of training, a row's rounding would depend on the size of its batch.
    of_training_.emplace_back(std::exchange(parameter.formats, {}), std::exchange(parameter.panels, nullptr));
  }
  keeps_weights_ = !is_in_lockstep(model) && (is_automatic_dtype(dtype) || has_memory_to_pack(model, dtype == "int8"));
  pack_matrices(model, dtype == "int8", keeps_weights_);
  model.set_compute_dtype(at::kFloat);
}

IntegerInference::~IntegerInference() {
  for (Linear& linear : model_->linears()) {
    linear.merged = nullptr;
  }
  for (std::size_t i = 0; i < of_training_.size(); ++i) {
    std::tie(model_->parameters()[i].formats, model_->parameters()[i].panels) = std::move(of_training_[i]);
  }
  model_->set_compute_dtype(dtype_);
  ops::cpu::trim_large_blocks();  // the files are mapped again
}

}  // namespace rhea
