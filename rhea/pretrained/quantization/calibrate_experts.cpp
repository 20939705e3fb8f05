#include "rhea/pretrained/quantization/calibrate_experts.h"

#include "rhea/models/blocks/block.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/quantization/gptq.h"
#include "rhea/ops/quantize.h"
#include "rhea/peft/moe_lora.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/stack.h>

#include <algorithm>

namespace rhea {
namespace {

MoeLinear& layer_of_stack(Model& model, const Parameter& stack) {
  const auto has_stack = [&stack](const auto& layer) { return std::ranges::count(layer->parts, &stack) > 0; };
  return **std::ranges::find_if(moe_linears(model), has_stack);
}

bool is_calibrated_stack(const MoeLinear& layer, const TensorTypes& types) {
  const GgmlType type = types.at(layer.parts.front()->name);
  const bool is_coarse = is_quantized(type) && type != GgmlType::kQ8_0 && type != GgmlType::kMXFP4;
  return is_coarse && (layer.addition != nullptr || layer.parts.front()->blocks != type);
}

// Takes several experts at a time, because each column costs a few calls however many rows it has.
at::Tensor calibrated_stack(const Model& model, const MoeLinear& layer, const Parameter& stack, GgmlType type,
                            const ops::InputStatistics& statistics) {
  constexpr std::int64_t kRowsAtOnce = 8192;
  const std::int64_t at_once = std::max<std::int64_t>(1, kRowsAtOnce / layer.part_rows());
  std::vector<at::Tensor> blocks;
  for (std::int64_t first = 0; first < layer.experts(); first += at_once) {
    std::vector<at::Tensor> matrices;
    for (std::int64_t expert = first; expert < std::min(first + at_once, layer.experts()); ++expert) {
      matrices.push_back(merged_expert(layer, stack, expert, at::kFloat));
    }
    blocks.push_back(ops::quantize_calibrated(at::cat(matrices), type, statistics, could_round_back(model, stack, type)));
  }
  return at::cat(blocks).unflatten(0, {layer.experts(), -1});
}

// Returns what an expert's down projection gets. `matrix_of` gives its gate and up.
at::Tensor inner_values(const Decoder& model, const MoeLinear& gate_up, std::int64_t expert, const at::Tensor& tokens,
                        const std::function<at::Tensor(std::size_t part)>& matrix_of) {
  std::vector<at::Tensor> parts;
  for (std::size_t part = 0; part < gate_up.parts.size(); ++part) {
    parts.push_back(tokens.mm(matrix_of(part).t()));
    if (!gate_up.biases.empty()) {
      parts.back().add_(gate_up.biases[part]->tensor.view({gate_up.experts(), -1})[expert]);
    }
  }
  return apply_gate(model.args().gate, parts.front(), parts.back()).tensor;
}

// `quantized` has the new blocks of gate and up, if they have any.
at::Tensor calibrated_down(const Decoder& model, const MoeLinear& gate_up, const std::vector<ops::Weight>& quantized,
                           const MoeLinear& down, GgmlType type, const ExpertInputs& inputs) {
  constexpr std::int64_t kFewestTokens = 32;  // below that, the statistics are mostly noise
  const Parameter& stack = *down.parts.front();
  const bool is_stochastic = could_round_back(model, stack, type);
  std::vector<at::Tensor> blocks;
  for (std::int64_t expert = 0; expert < down.experts(); ++expert) {
    const at::Tensor matrix = merged_expert(down, stack, expert, at::kFloat);
    const at::Tensor rows = inputs.chosen.eq(expert).any(1).nonzero().flatten();
    if (rows.numel() < kFewestTokens) {
      blocks.push_back(is_stochastic ? ops::quantize_stochastically(matrix, type) : ops::quantize(matrix, type));
      continue;
    }
    const auto exact = [&](std::size_t part) { return merged_expert(gate_up, *gate_up.parts[part], expert, at::kFloat); };
    const auto rounded = [&](std::size_t part) {
      return quantized.empty() ? exact(part)
                               : ops::Weight(quantized[part].tensor[expert], quantized[part].blocks).unpacked(at::kFloat);
    };
    const ops::InputStatistics statistics =
        ops::input_statistics(inner_values(model, gate_up, expert, inputs.tokens.index_select(0, rows), rounded),
                              inner_values(model, gate_up, expert, inputs.exact.index_select(0, rows), exact));
    blocks.push_back(ops::quantize_calibrated(matrix, type, statistics, is_stochastic));
  }
  return at::stack(blocks);
}

void set_stack_blocks(MoeLinear& layer, const std::vector<ops::Weight>& quantized) {
  for (std::size_t part = 0; part < quantized.size(); ++part) {
    layer.parts[part]->tensor = quantized[part].tensor;
    layer.parts[part]->blocks = quantized[part].blocks;
    layer.addition.reset();
  }
}

}  // namespace

void calibrate_experts(Decoder& model, const Experts& experts, const TensorTypes& types, const ExpertInputs& inputs) {
  MoeLinear& gate_up = layer_of_stack(model, *experts.w1);
  MoeLinear& down = layer_of_stack(model, *experts.w2);
  std::vector<ops::Weight> quantized;
  if (is_calibrated_stack(gate_up, types)) {
    const ops::InputStatistics statistics = ops::input_statistics(inputs.tokens, inputs.exact);
    for (const Parameter* stack : gate_up.parts) {
      const GgmlType type = types.at(stack->name);
      quantized.emplace_back(calibrated_stack(model, gate_up, *stack, type, statistics), type);
    }
  }
  if (is_calibrated_stack(down, types)) {
    const GgmlType type = types.at(experts.w2->name);
    set_stack_blocks(down, {ops::Weight(calibrated_down(model, gate_up, quantized, down, type, inputs), type)});
  }
  set_stack_blocks(gate_up, quantized);
}

}  // namespace rhea
