#include "rhea/peft/lora.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/models/model.h"

#include <ATen/TensorOperators.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <memory>
#include <utility>
#include "rhea/ops/dora/magnitude.h"
#include "rhea/ops/dora/weight_merger.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/peft/merged_weights.h"
#include "rhea/peft/moe_lora.h"
#include "rhea/peft/trainable_tokens.h"

namespace rhea {
namespace {

constexpr std::string_view kDown = ".lora_A", kUp = ".lora_B", kMagnitude = ".lora_magnitude";

// Hugging Face module names, and the layers that they stand for.
constexpr std::pair<std::string_view, std::string_view> kTargetAliases[] = {{"self_attn.q_proj", "attention.wq"},
                                                                            {"self_attn.k_proj", "attention.wk"},
                                                                            {"self_attn.v_proj", "attention.wv"},
                                                                            {"self_attn.o_proj", "attention.wo"},
                                                                            {"self_attn.qkv_proj", "attention.wq"},
                                                                            {"self_attn.qkv_proj", "attention.wk"},
                                                                            {"self_attn.qkv_proj", "attention.wv"},
                                                                            {"mlp.gate_proj", "feed_forward.w1"},
                                                                            {"mlp.down_proj", "feed_forward.w2"},
                                                                            {"mlp.up_proj", "feed_forward.w3"},
                                                                            {"mlp.gate_up_proj", "feed_forward.w1"},
                                                                            {"mlp.gate_up_proj", "feed_forward.w3"},
                                                                            {"self_attn.out_proj", "attention.wo"},
                                                                            {"conv.in_proj", "short_conv.in_proj"},
                                                                            {"conv.out_proj", "short_conv.out_proj"},
                                                                            {"linear_attn.in_proj_qkvz", "delta_net.in_proj_qkv"},
                                                                            {"linear_attn.in_proj_qkvz", "delta_net.in_proj_z"},
                                                                            {"linear_attn.in_proj_ba", "delta_net.in_proj_b"},
                                                                            {"linear_attn.in_proj_ba", "delta_net.in_proj_a"},
                                                                            {"shared_mlp.input_linear", "feed_forward.w1"},
                                                                            {"shared_mlp.input_linear", "feed_forward.w3"},
                                                                            {"shared_mlp.output_linear", "feed_forward.w2"},
                                                                            {"per_layer_input_gate", "per_layer.gate"},
                                                                            {"per_layer_projection", "per_layer.projection"},
                                                                            {"self_attn.q_proj", "mla.wq"},
                                                                            {"self_attn.q_a_proj", "mla.wq_a"},
                                                                            {"self_attn.q_b_proj", "mla.wq_b"},
                                                                            {"self_attn.kv_a_proj_with_mqa", "mla.wkv_a"},
                                                                            {"self_attn.kv_b_proj", "mla.wkv_b"},
                                                                            {"mlp.shared_experts.gate_proj", "moe.shared.w1"},
                                                                            {"mlp.shared_experts.down_proj", "moe.shared.w2"},
                                                                            {"mlp.shared_experts.up_proj", "moe.shared.w3"}};

bool is_target(const Linear& linear, const std::string& target) {
  const auto is_named = [&target](const std::string& name) { return name == target || name.ends_with("." + target); };
  const auto is_alias = [&](const auto& alias) {
    const auto& [theirs, ours] = alias;
    return linear.name.ends_with(ours) &&
           is_named("model." + linear.name.substr(0, linear.name.size() - ours.size()) + std::string(theirs));
  };
  return target == "all-linear" || is_named(linear.name) || std::ranges::any_of(kTargetAliases, is_alias);
}

std::vector<std::string> last_parts_of_names(const Model& model) {
  std::vector<std::string> parts;
  for (const Linear& linear : model.linears()) {
    std::string part = linear.name.substr(linear.name.rfind('.') + 1);
    if (std::ranges::find(parts, part) == parts.end()) {
      parts.push_back(std::move(part));
    }
  }
  return parts;
}

void check(const Model& model, const LoraOptions& options) {
  if (options.rank < 1) {
    fail_usage("adapter.rank: expected 1 or more, found {}", options.rank);
  }
  if (!std::isfinite(options.alpha) || options.alpha <= 0) {
    fail_usage("adapter.alpha: expected a number above 0, found {}", options.alpha);
  }
  for (const std::string& target : options.targets) {
    if (std::ranges::any_of(model.linears(), [&](const Linear& linear) { return is_target(linear, target); }) ||
        std::ranges::any_of(moe_linears(model), [&](const auto& layer) { return is_expert_target(*layer, target); })) {
      continue;
    }
    if (target == "output" || target == "lm_head") {
      fail_usage("adapter.targets: the head, \"{}\", cannot have an adapter{}", target,
                 model.shape().tied ? ": it is tied to the embeddings" : "");
    }
    fail_usage("adapter.targets: no layer is named \"{}\"{}{}", target, did_you_mean(target, last_parts_of_names(model)),
               moe_linears(model).empty() ? "" : "\nThe MLPs of this model are experts: name them as \"experts\"");
  }
}

double scale_of(const LoraOptions& options) {
  const auto rank = static_cast<double>(options.rank);
  return options.alpha / (options.rank_stabilized ? std::sqrt(rank) : rank);
}

// `weight` may be a stack of matrices.
std::shared_ptr<const ops::LowRank> new_adapter(Model& model, const std::string& layer, const Parameter& weight, std::int64_t out,
                                                std::int64_t rank, double scale, std::optional<std::uint64_t> seed) {
  const auto add = [&](std::string_view suffix, std::int64_t rows, std::int64_t columns, Initializer initializer) {
    std::vector<std::int64_t> shape(weight.shape.begin(), weight.shape.end() - 2);
    shape.insert(shape.end(), {rows, columns});
    Parameter& parameter = model.add_parameter(layer + std::string(suffix), std::move(shape), initializer);
    parameter.unit = weight.unit;  // DDP reduces its gradient after that part's backward pass
    parameter.active_fraction = weight.active_fraction;
    materialize(parameter, weight.tensor.device(), seed.value_or(0));
    return parameter.tensor;
  };
  const std::int64_t in = weight.shape.back();
  // PEFT's distribution: Kaiming's for a slope of sqrt(5).
  const Initializer kaiming = Initializer::uniform(1 / std::sqrt(static_cast<double>(in)));
  const at::Tensor down = add(kDown, rank, in, seed ? kaiming : Initializer::zeros());
  const at::Tensor up = add(kUp, out, rank, Initializer::zeros());
  return std::make_shared<const ops::LowRank>(ops::LowRank{.down = down, .up = up, .scale = scale});
}

void add_expert_lora(Model& model, const LoraOptions& options, std::uint64_t seed) {
  if (options.expert_rank > 0 && moe_linears(model).empty()) {
    fail_usage("adapter.expert_rank would have no effect: this model has no experts");
  }
  for (const auto& layer : moe_linears(model)) {
    if (const std::int64_t rank = expert_lora_rank(model, *layer, options); rank > 0) {
      if (options.use_dora) {
        fail_usage("DoRA cannot be used with adapters on experts: use adapter.kind=lora");
      }
      attach_lora(model, *layer, rank, scale_of(options), seed);
    }
  }
}

}  // namespace

void freeze(Model& model) {
  for (Parameter& parameter : model.parameters()) {
    parameter.tensor = parameter.tensor.detach();
  }
}

bool gets_lora(const Linear& linear, const std::vector<std::string>& targets) {
  if (targets.empty()) {
    return linear.name != "per_layer_model_projection";  // of Gemma 4, where llama.cpp would ignore the adapter
  }
  return std::ranges::any_of(targets, [&](const std::string& target) { return is_target(linear, target); });
}

void attach_lora(Model& model, Linear& linear, std::int64_t rank, double scale, std::optional<std::uint64_t> seed) {
  linear.addition = new_adapter(model, linear.name, *linear.weight, linear.weight->shape[0], rank, scale, seed);
}

void attach_lora(Model& model, MoeLinear& layer, std::int64_t rank, double scale, std::optional<std::uint64_t> seed) {
  layer.addition = new_adapter(model, layer.name, *layer.parts.front(), layer.out(), rank, scale, seed);
}

at::Tensor attach_magnitude(Model& model, Linear& linear) {
  Parameter& parameter =
      model.add_parameter(linear.name + std::string(kMagnitude), {linear.weight->shape[0]}, Initializer::zeros());
  parameter.unit = linear.weight->unit;
  materialize(parameter, linear.addition->up.device(), /*seed=*/0);
  auto adapter = std::make_shared<ops::LowRank>(*linear.addition);
  adapter->magnitude = std::make_shared<const ops::Magnitude>(parameter.tensor);
  if (!parameter.tensor.is_meta()) {
    parameter.tensor.detach().copy_(ops::weight_row_norms(linear.weight->weight()));
  }
  linear.addition = std::move(adapter);
  return parameter.tensor;
}

void add_lora(Model& model, const LoraOptions& options, std::uint64_t seed) {
  check(model, options);
  freeze(model);
  for (Linear& linear : model.linears()) {
    if (!gets_lora(linear, options.targets)) {
      continue;
    }
    attach_lora(model, linear, options.rank, scale_of(options), seed);
    if (options.use_dora) {
      attach_magnitude(model, linear);
    }
  }
  add_expert_lora(model, options, seed);
}

at::Tensor merged_weight(const Linear& linear) {
  const c10::NoGradGuard no_grad;
  return ops::WeightMerger(linear.weight->stored_weight(), linear.addition.get()).whole();
}

bool is_adapter_parameter(const Parameter& parameter) {
  const auto is_suffix = [&parameter](std::string_view suffix) { return parameter.name.ends_with(suffix); };
  return std::ranges::any_of(std::array{kDown, kUp, kMagnitude, kTokenRowsSuffix}, is_suffix);
}

ops::Weight merged_parameter(const Model& model, const Parameter& parameter, at::ScalarType dtype) {
  const auto linear = std::ranges::find(model.linears(), &parameter, &Linear::weight);
  if (linear != model.linears().end() && linear->addition != nullptr) {
    return {ops::rounded_weights(merged_weight(*linear), dtype)};
  }
  if (const MoeLinear* layer = moe_linear_of(model, parameter); layer != nullptr && layer->addition != nullptr) {
    return {merged_part(*layer, parameter, dtype)};
  }
  return parameter.token_rows ? ops::Weight(merged_token_rows(parameter, dtype)) : parameter.stored_weight();
}

void merge_lora(Model& model, at::ScalarType dtype) {
  const c10::NoGradGuard no_grad;
  for (Linear& linear : model.linears()) {
    if (linear.addition == nullptr) {
      continue;
    }
    linear.weight->tensor = ops::rounded_weights(merged_weight(linear), dtype);
    linear.weight->blocks.reset();
    linear.addition.reset();
  }
  for (const auto& layer : moe_linears(model)) {
    if (layer->addition == nullptr) {
      continue;
    }
    for (Parameter* part : layer->parts) {
      part->tensor = merged_part(*layer, *part, dtype);
      part->blocks.reset();
    }
    layer->addition.reset();
  }
  merge_token_rows(model, dtype);
  // They were added last, and the model's own parameters stay where they are: its layers point to them.
  auto& parameters = model.parameters();
  while (is_adapter_parameter(parameters.back())) {
    parameters.pop_back();
  }
}

}  // namespace rhea
