// LoRA on the experts and routers of a mixture (rhea/models/moe_linear.h).
#pragma once

#include "rhea/models/moe_linear.h"
#include "rhea/peft/lora.h"

#include <cstdint>
#include <optional>
#include <string>

namespace rhea {

// Tells whether a target of LoraOptions names these experts, as "experts" and "experts.down_proj" do. Routers stay
// frozen.
bool is_expert_target(const MoeLinear& layer, const std::string& target);

// Returns the rank of a layer's new adapter, or 0 if it gets none.
std::int64_t expert_lora_rank(const Model& model, const MoeLinear& layer, const LoraOptions& options);

// As attach_lora() of a Linear.
void attach_lora(Model& model, MoeLinear& layer, std::int64_t rank, double scale, std::optional<std::uint64_t> seed);

// Returns one expert's matrix, or a router's, with the layer's adapter if it has one. It is rounded once to `dtype`.
at::Tensor merged_expert(const MoeLinear& layer, const Parameter& part, std::int64_t expert, at::ScalarType dtype);

// Returns the whole part, merged one expert at a time.
at::Tensor merged_part(const MoeLinear& layer, const Parameter& part, at::ScalarType dtype);

}  // namespace rhea
