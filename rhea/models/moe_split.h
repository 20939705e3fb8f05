// How ranks that run the same microbatch share the work of a mixture of experts. rhea/parallel sets it.
#pragma once

#include <ATen/core/Tensor.h>

#include <functional>

namespace rhea {

struct MoeSplit {
  // Tensor parallelism: each rank routes all tokens, and returns the partial sum of its own experts.
  int tensor_rank = 0;
  int tensor_ranks = 1;

  // Context parallelism: each rank has some tokens of every sequence.
  int context_ranks = 1;
  std::function<at::Tensor(const at::Tensor&)> own_tokens = std::identity();  // of [batch, seq], padded with zeros
  std::function<void(at::Tensor&)> sum_over_ranks = [](at::Tensor& /*values*/) {};

  // Returns how often the tokens of each sequence choose each expert, [batch, experts] fp32, on this rank. `chosen` is
  // [batch, seq, top_k], and `mask` [batch, seq] is 1 for the tokens that count.
  static at::Tensor count_choices(const at::Tensor& chosen, const at::Tensor& mask, std::int64_t experts) {
    const at::Tensor counted = mask.unsqueeze(-1).expand_as(chosen).flatten(1);
    return mask.new_zeros({chosen.size(0), experts}).scatter_add_(1, chosen.flatten(1), counted);
  }
};

}  // namespace rhea
