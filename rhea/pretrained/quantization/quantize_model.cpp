#include "rhea/pretrained/quantization/quantize_model.h"

#include "rhea/ops/quantization/gptq.h"
#include "rhea/ops/quantize.h"
#include "rhea/peft/lora.h"
#include "rhea/peft/moe_lora.h"
#include "rhea/peft/trainable_tokens.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/pretrained/quantization/calibrate_experts.h"

#include <ATen/ops/cat.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

bool needs_quantizing(const Linear& linear, GgmlType type) {
  return is_quantized(type) && (linear.addition != nullptr || linear.weight->blocks != type);
}

void set_layer_blocks(Linear& linear, at::Tensor blocks, GgmlType type) {
  linear.weight->tensor = std::move(blocks);
  linear.weight->blocks = type;
  linear.addition.reset();
}

void quantize_parameter(Parameter& parameter, GgmlType type) {
  if (is_quantized(type) && parameter.blocks != type) {
    parameter.tensor = quantize_matrix(parameter.stored_weight(), type);
    parameter.blocks = type;
  }
}

// Only one stack at a time is in fp32.
void quantize_stacks(MoeLinear& layer, const TensorTypes& types) {
  for (Parameter* part : layer.parts) {
    if (layer.addition != nullptr) {
      part->tensor = merged_part(layer, *part, at::kFloat);
      part->blocks.reset();
    }
    quantize_parameter(*part, types.at(part->name));
  }
  layer.addition.reset();
}

void quantize_tables(Model& model, const TensorTypes& types) {
  merge_token_rows(model, at::kFloat);
  for (Parameter& parameter : model.parameters()) {
    const auto type = types.find(parameter.name);
    const bool is_layer =
        std::ranges::count(model.linears(), &parameter, &Linear::weight) > 0 || moe_linear_of(model, parameter) != nullptr;
    if (!is_layer && type != types.end()) {
      quantize_parameter(parameter, type->second);
    }
  }
}

// Runs each part of the model twice: unquantized, on the unquantized hidden states, to record what its layers should give; then
// on the hidden states of the quantized parts before it, quantizing each layer when the pass reaches it.
class Calibration {
 public:
  Calibration(Model& model, const TensorTypes& types, const std::function<void(double)>& on_progress) : model_(model) {
    for (Linear& linear : model.linears()) {
      linear.replacement = [this, &linear, type = types.at(linear.weight->name)](const ops::Recomputable& x) {
        return run_layer(linear, x.tensor, type);
      };
    }
    if (auto* decoder = dynamic_cast<Decoder*>(&model)) {
      for (Experts& experts : decoder->experts()) {
        experts.before_run = [this, decoder, &experts, &types](const at::Tensor& x, const at::Tensor& chosen) {
          if (is_recording_) {
            exact_tokens_ = x.flatten(0, -2);
            return;
          }
          calibrate_experts(*decoder, experts, types,
                            {.tokens = x.flatten(0, -2), .exact = exact_tokens_, .chosen = chosen.flatten(0, -2)});
        };
      }
    }
    const auto run_twice = [this, &on_progress](std::int64_t part, const at::Tensor& x, const Model::Context&,
                                                const Model::Body& body) {
      is_recording_ = true;
      exact_hidden_ = body(part == 0 ? x : exact_hidden_);
      is_recording_ = false;
      on_progress(static_cast<double>(part) / static_cast<double>(model_.shape().layers + 1));
      return body(x);
    };
    model.hooks().push_back({.part = run_twice});
  }

  ~Calibration() {
    model_.hooks().pop_back();
    for (Linear& linear : model_.linears()) {
      linear.replacement = nullptr;
    }
    if (auto* decoder = dynamic_cast<Decoder*>(&model_)) {
      for (Experts& experts : decoder->experts()) {
        experts.before_run = nullptr;
      }
    }
  }

  Calibration(const Calibration&) = delete;
  Calibration& operator=(const Calibration&) = delete;

 private:
  at::Tensor run_layer(Linear& linear, const at::Tensor& x, GgmlType type) {
    if (!needs_quantizing(linear, type) || type == GgmlType::kQ8_0) {
      return apply_weights(linear, x);
    }
    if (is_recording_) {
      exact_inputs_[&linear] = x;
      return apply_weights(linear, x);
    }
    if (const auto exact = exact_inputs_.extract(&linear)) {
      const bool is_stochastic = could_round_back(model_, *linear.weight, type);
      const ops::InputStatistics& statistics = statistics_of(x, exact.mapped());
      set_layer_blocks(linear, ops::quantize_calibrated(merged_weight(linear), type, statistics, is_stochastic), type);
    }
    return apply_weights(linear, x);
  }

  [[nodiscard]] at::Tensor apply_weights(const Linear& linear, const at::Tensor& x) const {
    ops::Projection layer = linear.projection();
    if (gains_from_int16(model_)) {
      layer.weight.formats.forward = ops::MatmulFormat::kInt16;
    }
    return ops::linear(x, layer.weight, layer.bias, layer.addition);
  }

  // Consecutive layers often share their inputs, as q, k and v do.
  const ops::InputStatistics& statistics_of(const at::Tensor& inputs, const at::Tensor& exact_inputs) {
    if (!inputs.is_same(inputs_)) {
      inputs_ = inputs;
      statistics_ = {};  // frees its matrices first
      statistics_ = ops::input_statistics(inputs, exact_inputs);
    }
    return statistics_;
  }

  Model& model_;
  bool is_recording_ = false;
  at::Tensor exact_hidden_;
  at::Tensor exact_tokens_;  // of the part's experts
  std::map<const Linear*, at::Tensor> exact_inputs_;
  at::Tensor inputs_;
  ops::InputStatistics statistics_;
};

}  // namespace

at::Tensor quantize_matrix(const ops::Weight& weight, GgmlType type) {
  constexpr std::int64_t kRowsAtOnce = 8192;  // an embedding table would take gigabytes in fp32
  const at::Tensor& stored = weight.tensor;
  std::vector<at::Tensor> parts;
  for (const at::Tensor& rows : stored.detach().flatten(0, -2).split(kRowsAtOnce)) {
    parts.push_back(ops::quantize(ops::Weight(rows, weight.blocks).unpacked(at::kFloat).cpu(), type));
  }
  const at::Tensor blocks = (parts.size() == 1 ? parts.front() : at::cat(parts)).to(stored.device());
  return stored.dim() == 3 ? blocks.unflatten(0, {stored.size(0), -1}) : blocks;
}

void quantize_model(Model& model, const TensorTypes& types) {
  quantize_tables(model, types);
  for (const auto& layer : moe_linears(model)) {
    quantize_stacks(*layer, types);
  }
  for (Linear& linear : model.linears()) {
    if (const GgmlType type = types.at(linear.weight->name); needs_quantizing(linear, type)) {
      set_layer_blocks(linear, quantize_matrix(merged_weight(linear), type), type);
    }
  }
  merge_lora(model, at::kFloat);
}

void quantize_as_trained(Model& model, const Pretrained& source) {
  if (!source.qat_type.empty()) {
    quantize_model(model, gguf_tensor_types(source, gguf_file_type(source.qat_type).type));
  }
}

void calibrate_model(Model& model, const TensorTypes& types, const ModelInputs& inputs,
                     const std::function<void(double)>& on_progress) {
  const c10::NoGradGuard no_grad;
  quantize_tables(model, types);
  const Calibration calibration(model, types, on_progress);
  model.hidden_states(inputs);
}

}  // namespace rhea
