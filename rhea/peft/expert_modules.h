// How PEFT's files hold adapters on experts and routers.
//
// transformers 5 has a layer's experts in two parameters, gate_up_proj and down_proj, which PEFT lists in target_parameters. It
// stores each under its module's name, and the first under "base_layer" if both are adapted. A is [experts * rank, in], but B is
// [out, rank * experts], with the expert varying fastest. In transformers 4, each matrix of each expert was a module.
#pragma once

#include "rhea/peft/adapter_modules.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Tells whether PEFT adapts this as a parameter, and not as a module.
bool is_target_parameter(std::string_view name);

// Returns the modules with the names and the shapes of the file.
std::vector<AdapterModule> to_stored_form(std::vector<AdapterModule> modules);

// The inverse. Modules whose shapes do not fit so many experts keep them.
std::vector<AdapterModule> from_stored_form(std::vector<AdapterModule> modules, std::span<const std::string> target_parameters,
                                            std::int64_t experts);

// Stacks the modules of single experts, whose matrices have these sizes. Missing ones become zeros, and gate and up
// each get their own part of the rank. Modules that do not fit stay as they are.
struct ExpertSizes {
  std::int64_t experts = 0;
  std::int64_t dim = 0;
  std::int64_t hidden_dim = 0;
};
std::vector<AdapterModule> stack_single_experts(std::vector<AdapterModule> modules, const ExpertSizes& sizes);

}  // namespace rhea
