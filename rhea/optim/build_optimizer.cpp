// Sorts parameters into groups by update rule, weight decay and learning rate.
#include "rhea/core/error.h"
#include "rhea/optim/expert_bias.h"
#include "rhea/optim/optimizer.h"
#include "rhea/optim/parameter_role.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace rhea {
namespace {

// [0, limit), which NaN is outside of.
void require_below(const char* key, double value, double limit) {
  if (!(value >= 0 && value < limit)) {
    fail_usage("optimizer.{}: expected a number in [0, {}), found {}", key, limit, value);
  }
}

void check_options(const OptimizerOptions& options) {
  constexpr double kUnbounded = std::numeric_limits<double>::infinity();
  require_below("beta1", options.beta1, 1);
  require_below("beta2", options.beta2, 1);
  require_below("momentum", options.momentum, 1);
  require_below("weight_decay", options.weight_decay, kUnbounded);
  require_below("eps", options.eps, kUnbounded);
  require_below("loraplus_lr_ratio", options.loraplus_lr_ratio, kUnbounded);
  require_below("embedding_lr_ratio", options.embedding_lr_ratio, kUnbounded);
  require_below("muon_lr_ratio", options.muon_lr_ratio, kUnbounded);
  require_below("expert_bias_rate", options.expert_bias_rate, kUnbounded);
  require_below("muon_momentum", options.muon.momentum, 1);
  if (options.muon.ns_steps < 1) {
    fail_usage("optimizer.muon_ns_steps: expected at least 1, found {}", options.muon.ns_steps);
  }
  if (options.decay != "all" && options.decay != "matrices") {
    fail_usage(R"(optimizer.decay: expected "all" or "matrices", found "{}")", options.decay);
  }
  if (options.name != "AdamW" && options.name != "AdamW8bit" && options.name != "SGD" && options.name != "Muon") {
    fail_usage(R"(optimizer.name: expected "AdamW", "AdamW8bit", "SGD" or "Muon", found "{}")", options.name);
  }
}

bool is_lora_b(const NamedTensor& parameter) {
  return parameter.name.ends_with(".lora_B");
}

bool is_embedding_matrix(const NamedTensor& parameter) {
  return role_of(parameter.name, parameter.tensor.dim()) == ParameterRole::kEmbedding;
}

bool is_hidden_matrix(const NamedTensor& parameter) {
  return role_of(parameter.name, parameter.tensor.dim()) == ParameterRole::kHiddenMatrix;
}

void require_effect(const OptimizerOptions& options, const std::vector<NamedTensor>& parameters) {
  if (options.loraplus_lr_ratio != 1 && std::ranges::none_of(parameters, is_lora_b)) {
    fail_usage("optimizer.loraplus_lr_ratio = {} needs a LoRA adapter, and this run trains none", options.loraplus_lr_ratio);
  }
  if (options.embedding_lr_ratio != 1 && std::ranges::none_of(parameters, is_embedding_matrix)) {
    fail_usage("optimizer.embedding_lr_ratio = {} has no effect: this run trains no embedding matrix",
               options.embedding_lr_ratio);
  }
  if (options.name == "Muon" && std::ranges::none_of(parameters, is_hidden_matrix)) {
    fail_usage("optimizer.name=Muon found no matrix in a numbered layer, such as layers.0.attention.wq.weight: use AdamW");
  }
}

bool is_compact(const OptimizerOptions& options, const at::Tensor& parameter) {
  const bool has_fewer_bits =
      options.name == "AdamW8bit" || (options.name == "AdamW" && parameter.scalar_type() == at::kBFloat16);
  return has_fewer_bits && parameter.dim() >= 2;
}

void add_to_group(std::vector<ParameterGroup>& groups, const ParameterGroup& settings, NamedTensor parameter) {
  const auto found = std::ranges::find_if(groups, [&](const ParameterGroup& group) {
    return group.rule == settings.rule && group.weight_decay == settings.weight_decay && group.lr_scale == settings.lr_scale;
  });
  (found != groups.end() ? *found : groups.emplace_back(settings)).parameters.push_back(std::move(parameter));
}

}  // namespace

std::unique_ptr<Optimizer> build_optimizer(const OptimizerOptions& options, std::vector<NamedTensor> parameters) {
  check_options(options);
  require_effect(options, parameters);
  const auto elementwise = options.name == "SGD" ? sgd(options) : adamw(options);
  const auto orthogonalizing = muon(options.muon);
  const auto compact = compact_adamw(options);
  std::vector<ParameterGroup> groups;
  const ParameterGroup of_biases{.rule = expert_bias_rule(options.expert_bias_rate), .parameters = {}};
  for (NamedTensor& parameter : parameters) {
    if (is_balancing_bias(parameter)) {
      add_to_group(groups, of_biases, std::move(parameter));
      continue;
    }
    const bool uses_muon = options.name == "Muon" && is_hidden_matrix(parameter);
    const bool decays = options.decay == "all" || parameter.tensor.dim() >= 2;
    const auto& usual = is_compact(options, parameter.tensor) ? compact : elementwise;
    const ParameterGroup settings{.rule = uses_muon ? orthogonalizing : usual,
                                  .parameters = {},
                                  .weight_decay = decays ? options.weight_decay : 0,
                                  .lr_scale = (uses_muon ? options.muon_lr_ratio : 1) *
                                              (is_lora_b(parameter) ? options.loraplus_lr_ratio : 1) *
                                              (is_embedding_matrix(parameter) ? options.embedding_lr_ratio : 1)};
    add_to_group(groups, settings, std::move(parameter));
  }
  return std::make_unique<Optimizer>(std::move(groups));
}

}  // namespace rhea
