// Sorts the choices of a mixture's tokens by expert, and runs a function for each expert.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <vector>

namespace rhea::ops {

// The rows of one expert among the sorted choices.
struct ExpertRows {
  std::int64_t expert = 0;
  std::int64_t first = 0;
  std::int64_t count = 0;
  [[nodiscard]] at::Tensor of(const at::Tensor& sorted) const { return sorted.narrow(0, first, count); }
};

class Routing {
 public:
  // `chosen` is [tokens, top_k], on the CPU. `weights_per_expert` tells whether threads pay.
  Routing(const at::Tensor& chosen, std::int64_t experts, std::int64_t weights_per_expert);

  [[nodiscard]] std::int64_t rows() const { return choice_of_row_.size(0); }
  [[nodiscard]] const std::vector<std::int64_t>& idle_experts() const { return idle_; }

  // Both are [rows]: the index among the flattened choices, and the token.
  [[nodiscard]] const at::Tensor& choice_of_row() const { return choice_of_row_; }
  [[nodiscard]] const at::Tensor& token_of_row() const { return token_of_row_; }

  // Calls `task` for each expert that has rows, on any thread, without autograd and unrecorded. It fills its rows of `sorted`
  // [rows, width], which is fp32. Returns their sum for each token, or nothing if `sorted` is undefined.
  at::Tensor run(const std::function<void(const ExpertRows&)>& task, const at::Tensor& sorted) const;

 private:
  void sum_tokens(const at::Tensor& sorted, std::int64_t begin, std::int64_t end, const at::Tensor& sums) const;

  std::int64_t tokens_;
  std::int64_t top_k_;
  std::int64_t weights_per_expert_;
  std::vector<ExpertRows> busy_;  // the busiest first
  std::vector<std::int64_t> idle_;
  std::vector<std::int64_t> row_of_choice_;
  at::Tensor choice_of_row_;
  at::Tensor token_of_row_;
};

}  // namespace rhea::ops
