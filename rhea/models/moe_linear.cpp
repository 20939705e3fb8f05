#include "rhea/models/moe_linear.h"

#include "rhea/models/decoder.h"

#include <algorithm>

namespace rhea {

bool is_of_experts(std::string_view parameter) {
  return parameter.find(".moe.experts.w") != std::string_view::npos;
}

bool is_expert_bias(std::string_view parameter) {
  return is_of_experts(parameter) && parameter.ends_with(".bias");
}

std::span<const std::shared_ptr<MoeLinear>> moe_linears(const Model& model) {
  if (const auto* decoder = dynamic_cast<const Decoder*>(&model)) {
    return decoder->moe_linears();
  }
  return {};
}

const MoeLinear* moe_linear_of(const Model& model, const Parameter& parameter) {
  for (const auto& layer : moe_linears(model)) {
    if (std::ranges::count(layer->parts, &parameter) > 0) {
      return layer.get();
    }
  }
  return nullptr;
}

bool has_moe_adapter(const Model& model) {
  return std::ranges::any_of(moe_linears(model), [](const auto& layer) { return layer->addition != nullptr; });
}

bool has_adapted_layers(const Model& model) {
  const auto is_adapted = [](const Linear& linear) { return linear.addition != nullptr; };
  return std::ranges::any_of(model.linears(), is_adapted) || has_moe_adapter(model);
}

}  // namespace rhea
