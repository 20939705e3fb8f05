#include "rhea/pretrained/integer_inference.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/inference/cache_size.h"
#include "rhea/models/blocks/int8_layer.h"
#include "rhea/models/model.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/int16_gemm.h"
#include "rhea/ops/cpu/int8/int8_gemm.h"
#include "rhea/ops/cpu/matmul/packed_weight.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/weight_gemm.h"
#include "rhea/parallel/lockstep.h"

#include <c10/core/GradMode.h>

#include <algorithm>
#include <optional>

namespace rhea {
namespace {

bool can_pack_matrix(const Parameter& matrix) {
  const at::Tensor& tensor = matrix.tensor;
  const bool is_whole = tensor.dim() == 2 && tensor.sizes() == matrix.shape && tensor.storage().nbytes() > 0;
  return is_whole && !matrix.blocks && !matrix.parametrization && matrix.stored_weight().has_kernels();
}

bool can_pack_layer(const Linear& linear) {
  return !is_replaced(linear) && linear.slices == 1 && can_pack_matrix(*linear.weight);
}

std::int64_t packed_bytes(const Model& model, bool layers_in_int8) {
  const std::int64_t value_bytes = layers_in_int8 ? 1 : 2;
  std::int64_t bytes = can_pack_matrix(model.output_weight()) ? 2 * model.output_weight().numel() : 0;
  for (const Linear& linear : model.linears()) {
    bytes += can_pack_layer(linear) ? value_bytes * linear.weight->numel() : 0;
  }
  return bytes;
}

class PackedMatmul {
 public:
  PackedMatmul(const Parameter& matrix, std::shared_ptr<const ops::LowRank> adapter, bool is_int8)
      : kernel_(is_int8 ? &ops::cpu::int8_tiles() : &ops::cpu::int16_tiles()),
        matrix_(&matrix),
        weight_(matrix.stored_weight().detached()),
        adapter_(std::move(adapter)) {}

  void keep_packed(const ReadOnlyMappings& mappings) {
    packed_.emplace(*kernel_, weight_, adapter_.get());
    packed_version_ = version();
    is_mapped_ = mappings.contains(weight_.tensor);
    unmap_source();
  }

  void unmap_source() const {
    if (is_mapped_) {
      unmap_pages(weight_.tensor);
    }
  }

  at::Tensor operator()(const at::Tensor& x) const {
    if (packed_ && version() == packed_version_ && matrix_->tensor.is_alias_of(weight_.tensor)) {
      return packed_->multiply(x);
    }
    ops::Weight weight = matrix_->stored_weight().detached();
    if (adapter_ || kernel_ != &ops::cpu::int16_tiles()) {
      return ops::cpu::PackedWeight(*kernel_, weight, adapter_.get()).multiply(x);
    }
    weight.int16_matmuls = true;  // packs a panel at a time
    at::DimVector sizes(x.sizes());
    sizes.back() = weight.rows();
    return ops::multiply_by_transposed(x.reshape({-1, weight.columns()}), weight, at::kFloat).view(sizes);
  }

  [[nodiscard]] const ops::LowRank* adapter() const { return adapter_.get(); }

 private:
  // A recipe's own metric may swap in other weights, such as their moving average.
  [[nodiscard]] std::int64_t version() const {
    return matrix_->tensor._version() + (adapter_ ? adapter_->down._version() + adapter_->up._version() : 0);
  }

  const ops::cpu::TileKernel* kernel_;
  const Parameter* matrix_;
  ops::Weight weight_;
  std::shared_ptr<const ops::LowRank> adapter_;
  std::optional<ops::cpu::PackedWeight> packed_;
  std::int64_t packed_version_ = 0;
  bool is_mapped_ = false;
};

// A recipe's own metric may want gradients, or take the adapter off.
at::Tensor run_packed_layer(const Linear& linear, const PackedMatmul& matmul, const ops::Recomputable& x) {
  const at::Tensor bias = linear.bias != nullptr ? linear.bias->tensor : at::Tensor();
  if (c10::GradMode::is_enabled() || linear.addition.get() != matmul.adapter()) {
    return ops::linear(x, linear.weight->weight(), bias, linear.addition.get());
  }
  const at::Tensor y = matmul(x.tensor);
  return bias.defined() ? y.add_(bias) : y;
}

}  // namespace

// Once packed, int16 also gains with AVX-512 that lacks VNNI. Narrow layers spend the gain on quantizing their inputs.
bool gains_from_int16(const Model& model) {
  constexpr std::int64_t kLeastWidth = 256;
  return model.device().is_cpu() && model.shape().dim >= kLeastWidth && ops::cpu::has_int16_gemm() &&
         (ops::cpu::int16_gemm_is_faster() || ops::cpu::has_avx512());
}

bool infers_in_integers(std::string_view dtype, const Model& model, const DatasetConfig& trained) {
  if (dtype == "auto" || dtype == "default") {
    return spec_of(trained).scores_in_int16 && gains_from_int16(model);
  }
  return dtype == "int16" || dtype == "int8";
}

// Weights that are being trained stay beside their copy, which a run's memory plan does not count.
bool has_memory_to_pack(const Model& model, bool layers_in_int8) {
  const bool is_trained = std::ranges::any_of(model.linears(), [](const Linear& linear) { return linear.weight->is_trained(); });
  const std::int64_t needed = (is_trained ? 8 : 2) * packed_bytes(model, layers_in_int8);
  return needed <= free_bytes_for_inference(model.device(), needed);
}

std::unique_ptr<IntegerInference> use_scoring_precision(Model& model, const DatasetConfig& run) {
  return infers_in_integers("auto", model, run) ? std::make_unique<IntegerInference>(model) : nullptr;
}

std::string integer_precision_name(std::string_view dtype) {
  return dtype == "int8" ? "int8" : "int16";
}

IntegerInference::IntegerInference(Model& model, std::string_view dtype)
    : model_(&model), dtype_(model.compute_dtype()), trained_in_int8_(trains_in_int8(model)) {
  if (dtype == "int8") {
    ops::cpu::require_int8_gemm(model.device());
    if (std::ranges::none_of(model.linears(), can_pack_layer)) {
      fail_usage("the dtype int8 is for unquantized weights: leave it out with a QLoRA or QAT run, or a quantized GGUF file");
    }
  }
  ops::cpu::require_int16_gemm(model.device(), "the dtype int16");
  replace_matmuls(dtype == "int8");
  model.set_compute_dtype(at::kFloat);
  for (Parameter& parameter : model.parameters()) {
    if (std::exchange(parameter.int16_matmuls, false)) {  // with which a row's rounding depends on the size of its batch
      had_int16_matmuls_.push_back(&parameter);
    }
  }
}

void IntegerInference::replace_matmuls(bool layers_in_int8) {
  const ReadOnlyMappings mappings;
  const bool keeps_packed = !is_in_lockstep(*model_) && has_memory_to_pack(*model_, layers_in_int8);
  const auto matmul_of = [&](const Parameter& matrix, const std::shared_ptr<const ops::LowRank>& adapter, bool is_int8) {
    PackedMatmul matmul(matrix, adapter, is_int8);
    if (keeps_packed) {
      matmul.keep_packed(mappings);
    }
    return matmul;
  };
  // The head is the largest matrix, so it is packed before the others take memory.
  if (const Parameter& head = model_->output_weight(); can_pack_matrix(head)) {
    model_->replace_head_matmul([matmul = matmul_of(head, /*adapter=*/nullptr, /*is_int8=*/false)](const at::Tensor& x) {
      matmul.unmap_source();  // which the lookups of a tied embedding map again
      return matmul(x);
    });
  }
  for (Linear& linear : model_->linears()) {
    if (can_pack_layer(linear)) {
      linear.replacement =
          std::bind_front(run_packed_layer, std::cref(linear), matmul_of(*linear.weight, linear.addition, layers_in_int8));
      replaced_.push_back(&linear);
    }
  }
}

IntegerInference::~IntegerInference() {
  for (Linear* linear : replaced_) {
    linear->replacement = nullptr;
  }
  for (Parameter* parameter : had_int16_matmuls_) {
    parameter->int16_matmuls = true;
  }
  set_int8_training(*model_, trained_in_int8_);
  model_->replace_head_matmul(nullptr);
  model_->set_compute_dtype(dtype_);
  ops::cpu::trim_large_blocks();  // the files are mapped again
}

}  // namespace rhea
