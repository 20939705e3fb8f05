// Computes the hidden states at the last token of many prompts, without logits.
#pragma once

#include <ATen/core/Tensor.h>

#include <functional>
#include <span>

namespace rhea {

class Model;

using Prompt = std::vector<std::int32_t>;

// Gets the number of prompts that are done, and the states [prompts, depths, dim] of the newest of them, on the CPU.
using OnStates = std::function<void(std::int64_t done, const at::Tensor& states)>;

// Returns how many tokens a recurrent model computes only once, for sorted prompts from `first` to `last`.
std::int64_t length_of_shared_prefix(const Prompt& first, const Prompt& last);

// A state is the residual stream after `depth` layers. The prompts must be sorted and distinct, and each prefix is computed once.
void compute_last_states(Model& model, std::span<const Prompt* const> prompts, std::span<const std::int64_t> depths,
                         const OnStates& on_states);

}  // namespace rhea
