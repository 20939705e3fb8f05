// The matrices of a mixture of experts that can have an adapter, but are not among Model::linears(): experts and routers.
#pragma once

#include "rhea/models/parameter.h"
#include "rhea/ops/low_rank.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class Model;

// Gate and up are one layer, as in transformers, so their adapters share the matrix A.
struct MoeLinear {
  std::string name;               // "layers.0.moe.experts.gate_up_proj"
  std::vector<Parameter*> parts;  // of the output. Each is [experts, out, in], or a router's [out, in]
  // Set by rhea/peft. Of experts, `down` is [experts, rank, in] and `up` is [experts, out, rank].
  std::shared_ptr<const ops::LowRank> addition = nullptr;
  // One for each part, or none. That of experts is [experts * out]: as a vector, it stays in fp32 and is whole on every rank.
  std::vector<Parameter*> biases = {};
  [[nodiscard]] bool is_stack() const { return parts.front()->shape.size() == 3; }
  [[nodiscard]] std::int64_t experts() const { return is_stack() ? parts.front()->shape.front() : 1; }
  [[nodiscard]] std::int64_t in() const { return parts.front()->shape.back(); }
  [[nodiscard]] std::int64_t part_rows() const { return parts.front()->numel() / experts() / in(); }
  [[nodiscard]] std::int64_t out() const { return part_rows() * std::ssize(parts); }
};

// The first tells whether a parameter's name is that of a weight or bias of experts, and the second of a bias.
bool is_of_experts(std::string_view parameter);
bool is_expert_bias(std::string_view parameter);

// Empty for a dense model.
std::span<const std::shared_ptr<MoeLinear>> moe_linears(const Model& model);

// Returns the layer that the parameter is a part of, or null.
const MoeLinear* moe_linear_of(const Model& model, const Parameter& parameter);

// The first tells whether an expert or a router has an adapter, and the second whether any layer has.
bool has_moe_adapter(const Model& model);
bool has_adapted_layers(const Model& model);

}  // namespace rhea
