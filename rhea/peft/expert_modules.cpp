#include "rhea/peft/expert_modules.h"

#include "rhea/core/text.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>

namespace rhea {
namespace {

constexpr std::string_view kGateUp = ".experts.gate_up_proj";
constexpr std::string_view kExpertsDown = ".experts.down_proj";
constexpr std::string_view kInnerWrapper = ".base_layer";

std::string parent_of(std::string_view name) {
  return std::string(name.substr(0, name.rfind('.')));
}

std::set<std::string> names_of(const std::vector<AdapterModule>& modules) {
  std::set<std::string> names;
  for (const AdapterModule& module : modules) {
    names.insert(module.name);
  }
  return names;
}

bool is_listed(const std::string& parameter, std::span<const std::string> targets) {
  return std::ranges::any_of(targets, [&](const std::string& target) { return ("." + parameter).ends_with("." + target); });
}

// Returns the parameter that a stored module adapts, or the module itself.
std::string adapted_by(const std::string& module, const std::set<std::string>& all, std::span<const std::string> targets) {
  if (module.ends_with(".experts.base_layer")) {
    return parent_of(module) + ".gate_up_proj";
  }
  if (module.ends_with(".experts")) {
    const bool is_gate_up = !all.contains(module + std::string(kInnerWrapper)) && is_listed(module + ".gate_up_proj", targets);
    return module + (is_gate_up ? ".gate_up_proj" : ".down_proj");
  }
  return is_listed(module + ".weight", targets) ? module + ".weight" : module;
}

// One matrix of one expert.
struct SingleExpert {
  std::string stack;
  std::int64_t expert = 0;
  std::int64_t part = 0;  // 1 for up
  AdapterModule module = {};
};

std::optional<SingleExpert> as_single_expert(const AdapterModule& module, const ExpertSizes& sizes) {
  const std::string owner = parent_of(module.name);
  const std::string experts = parent_of(owner);
  if (!experts.ends_with(".experts") || module.magnitude.defined() || module.down.dim() != 2) {
    return std::nullopt;
  }
  const std::string matrix = module.name.substr(owner.size() + 1);
  const bool is_down = matrix == "down_proj" || matrix == "w2";
  const bool is_up = matrix == "up_proj" || matrix == "w3";
  const std::int64_t expert = parse_number<std::int64_t>(owner.substr(experts.size() + 1)).value_or(-1);
  const std::array up = {is_down ? sizes.dim : sizes.hidden_dim, module.down.size(0)};
  const bool fits = module.down.size(1) == (is_down ? sizes.hidden_dim : sizes.dim) && module.up.sizes() == at::IntArrayRef(up);
  if (!fits || expert < 0 || expert >= sizes.experts || !(is_down || is_up || matrix == "gate_proj" || matrix == "w1")) {
    return std::nullopt;
  }
  return SingleExpert{experts + (is_down ? ".down_proj" : ".gate_up_proj"), expert, is_up ? 1 : 0, module};
}

AdapterModule stack_of(const std::vector<SingleExpert>& singles, std::int64_t experts) {
  std::array<std::int64_t, 2> ranks = {};
  for (const SingleExpert& single : singles) {
    ranks.at(single.part) = std::max(ranks.at(single.part), single.module.down.size(0));
  }
  const AdapterModule& first = singles.front().module;
  const std::int64_t rows = first.up.size(0);
  AdapterModule stack{.name = singles.front().stack,
                      .down = at::zeros({experts, ranks[0] + ranks[1], first.down.size(1)}),
                      .up = at::zeros({experts, singles.front().stack.ends_with(kGateUp) ? 2 * rows : rows, ranks[0] + ranks[1]}),
                      .scale = first.scale};
  for (const SingleExpert& single : singles) {
    const AdapterModule& own = single.module;
    const std::int64_t rank = own.down.size(0);
    const std::int64_t column = single.part * ranks[0];
    stack.down[single.expert].narrow(0, column, rank).copy_(own.down);
    stack.up[single.expert].narrow(0, single.part * rows, rows).narrow(1, column, rank).copy_(own.up * (own.scale / first.scale));
  }
  return stack;
}

}  // namespace

bool is_target_parameter(std::string_view name) {
  return name.ends_with(kGateUp) || name.ends_with(kExpertsDown) || name.ends_with(".weight");
}

std::vector<AdapterModule> to_stored_form(std::vector<AdapterModule> modules) {
  const std::set<std::string> all = names_of(modules);
  for (AdapterModule& module : modules) {
    if (!is_target_parameter(module.name)) {
      continue;
    }
    const bool is_inner = module.name.ends_with(kGateUp) && all.contains(parent_of(module.name) + ".down_proj");
    module.name = parent_of(module.name) + std::string(is_inner ? kInnerWrapper : "");
    if (module.down.dim() == 3) {
      module.down = module.down.flatten(0, 1);
      module.up = module.up.permute({1, 2, 0}).flatten(1, 2).contiguous();
    }
  }
  return modules;
}

std::vector<AdapterModule> from_stored_form(std::vector<AdapterModule> modules, std::span<const std::string> target_parameters,
                                            std::int64_t experts) {
  const std::set<std::string> all = names_of(modules);
  for (AdapterModule& module : modules) {
    module.name = adapted_by(module.name, all, target_parameters);
    const bool is_stack = module.name.ends_with(kGateUp) || module.name.ends_with(kExpertsDown);
    const bool is_pair = module.down.dim() == 2 && module.up.dim() == 2 && module.down.size(0) == module.up.size(1);
    if (is_stack && is_pair && experts > 0 && module.down.size(0) % experts == 0) {
      const std::int64_t rank = module.down.size(0) / experts;
      module.down = module.down.unflatten(0, {experts, rank});
      module.up = module.up.unflatten(1, {rank, experts}).permute({2, 0, 1});
    }
  }
  return modules;
}

std::vector<AdapterModule> stack_single_experts(std::vector<AdapterModule> modules, const ExpertSizes& sizes) {
  std::map<std::string, std::vector<SingleExpert>> stacks;
  std::vector<AdapterModule> result;
  for (AdapterModule& module : modules) {
    if (const std::optional<SingleExpert> single = as_single_expert(module, sizes)) {
      stacks[single->stack].push_back(*single);
    } else {
      result.push_back(std::move(module));
    }
  }
  for (const auto& [name, singles] : stacks) {
    result.push_back(stack_of(singles, sizes.experts));
  }
  return result;
}

}  // namespace rhea
