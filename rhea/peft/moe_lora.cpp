#include "rhea/peft/moe_lora.h"

#include "rhea/models/decoder.h"
#include "rhea/ops/dora/weight_merger.h"
#include "rhea/ops/stochastic_rounding.h"

#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {

bool is_expert_target(const MoeLinear& layer, const std::string& target) {
  const std::string matrix = layer.name.substr(layer.name.rfind(".experts.") + 1);
  return layer.is_stack() && (target == "experts" || target == matrix || target == "mlp." + matrix);
}

std::int64_t expert_lora_rank(const Model& model, const MoeLinear& layer, const LoraOptions& options) {
  const auto is_named = [&options](const MoeLinear& one) {
    return std::ranges::any_of(options.targets, [&one](const std::string& target) { return is_expert_target(one, target); });
  };
  if (is_named(layer)) {
    const std::int64_t top_k = dynamic_cast<const Decoder&>(model).args().moe.top_k;
    return options.expert_rank > 0 ? options.expert_rank : std::max<std::int64_t>(1, options.rank / top_k);
  }
  const bool names_others = std::ranges::any_of(moe_linears(model), [&](const auto& other) { return is_named(*other); });
  return layer.is_stack() && !names_others ? options.expert_rank : 0;
}

at::Tensor merged_expert(const MoeLinear& layer, const Parameter& part, std::int64_t expert, at::ScalarType dtype) {
  const c10::NoGradGuard no_grad;
  const std::int64_t rows = layer.part_rows();
  const at::Tensor stored = part.tensor.detach();
  const ops::Weight weight(stored.dim() == 3 ? stored.select(0, expert) : stored.narrow(0, expert * rows, rows), part.blocks);
  if (layer.addition == nullptr) {
    return ops::rounded_weights(weight.unpacked(dtype), dtype);
  }
  ops::LowRank adapter = *layer.addition;
  if (layer.is_stack()) {
    const std::int64_t index = std::ranges::find(layer.parts, &part) - layer.parts.begin();
    adapter.down = adapter.down.select(0, expert);
    adapter.up = adapter.up.select(0, expert).narrow(0, index * rows, rows);
  }
  return ops::rounded_weights(ops::WeightMerger(weight, &adapter).whole(), dtype);
}

at::Tensor merged_part(const MoeLinear& layer, const Parameter& part, at::ScalarType dtype) {
  const at::Tensor merged = at::empty({layer.experts(), layer.part_rows(), layer.in()}, part.tensor.options().dtype(dtype));
  for (std::int64_t expert = 0; expert < layer.experts(); ++expert) {
    merged.select(0, expert).copy_(merged_expert(layer, part, expert, dtype));
  }
  return merged.view(part.shape);
}

}  // namespace rhea
