#include "rhea/models/blocks/expert_mlps.h"

#include "rhea/models/blocks/block.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/grouped_linear.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/constant_pad_nd.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/repeat_interleave.h>
#include <ATen/ops/tensor.h>

namespace rhea {
namespace {

ops::StackedProjection local_projection(const MoeLinear& layer, RowRange experts) {
  ops::StackedProjection projection;
  for (const Parameter* part : layer.parts) {
    projection.parts.push_back(part->weight());
  }
  for (const Parameter* bias : layer.biases) {
    projection.biases.push_back(bias->tensor.view({layer.experts(), -1}).narrow(0, experts.first, experts.count));
  }
  if (layer.addition == nullptr) {
    return projection;
  }
  ops::LowRank adapter = *layer.addition;
  if (experts.count < layer.experts()) {
    adapter.down = adapter.down.narrow(0, experts.first, experts.count);
    adapter.up = adapter.up.narrow(0, experts.first, experts.count);
  }
  projection.adapter = adapter;
  return projection;
}

// Returns [rows], on the host.
at::Tensor expert_of_row(std::span<const std::int64_t> counts) {
  return at::repeat_interleave(at::tensor(at::IntArrayRef(counts.data(), counts.size())));
}

// The rank is padded to what a GPU's grouped matmul takes.
at::Tensor grouped_adapter(const ops::LowRank& adapter, const ops::Recomputable& x, std::span<const std::int64_t> counts) {
  constexpr std::int64_t kRankMultiple = 8;
  const std::int64_t padding = (kRankMultiple - (adapter.down.size(1) % kRankMultiple)) % kRankMultiple;
  const at::Tensor u = ops::grouped_linear(x, at::constant_pad_nd(adapter.down, {0, 0, 0, padding}), counts);
  return ops::grouped_linear(u * adapter.scale, at::constant_pad_nd(adapter.up, {0, padding}), counts);
}

std::vector<at::Tensor> grouped_projection(const ops::StackedProjection& layer, const ops::Recomputable& x,
                                           std::span<const std::int64_t> counts) {
  std::vector<at::Tensor> outputs;
  outputs.reserve(layer.parts.size());
  for (const ops::Weight& part : layer.parts) {
    outputs.push_back(ops::grouped_linear(x, part, counts));
  }
  if (layer.adapter) {
    const std::vector<at::Tensor> additions = grouped_adapter(*layer.adapter, x, counts).chunk(std::ssize(outputs), 1);
    for (std::size_t i = 0; i < outputs.size(); ++i) {
      outputs[i] = outputs[i] + additions[i];
    }
  }
  const at::Tensor experts = layer.biases.empty() ? at::Tensor() : ops::to_device(expert_of_row(counts), x.tensor.device());
  for (std::size_t i = 0; i < layer.biases.size(); ++i) {
    outputs[i] = (outputs[i] + layer.biases[i].index_select(0, experts)).to(outputs[i].scalar_type());
  }
  return outputs;
}

}  // namespace

ops::ExpertWeights local_experts(const MoeLinear& gate_up, const MoeLinear& down, Gate activation) {
  const Parameter& stack = *down.parts.front();
  const std::int64_t count = stack.tensor.dim() == 3 ? stack.tensor.size(0) : stack.tensor.size(0) / down.part_rows();
  const RowRange own = count < down.experts() ? stack.placement.range(down.experts()) : RowRange{0, count};
  return {
      .experts = count, .gate_up = local_projection(gate_up, own), .down = local_projection(down, own), .activation = activation};
}

at::Tensor run_sorted(const ops::ExpertWeights& experts, const ops::Recomputable& tokens, std::span<const std::int64_t> counts) {
  if (ops::has_routed_experts(tokens)) {
    const at::Tensor chosen = expert_of_row(counts).unsqueeze(1);
    return ops::routed_experts(tokens, experts, chosen, at::ones(chosen.sizes(), at::kFloat));
  }
  const std::vector<at::Tensor> inner = grouped_projection(experts.gate_up, tokens, counts);
  return grouped_projection(experts.down, apply_gate(experts.activation, inner[0], inner[1]), counts).front();
}

}  // namespace rhea
