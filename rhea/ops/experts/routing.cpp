#include "rhea/ops/experts/routing.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/matmul/region.h"

#include <ATen/EmptyTensor.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

namespace rhea::ops {
namespace {

// Reading an expert's weights takes about as long as multiplying this many rows.
constexpr std::int64_t kRowsPerRead = 8;

}  // namespace

Routing::Routing(const at::Tensor& chosen, std::int64_t experts, std::int64_t weights_per_expert)
    : tokens_(chosen.size(0)), top_k_(chosen.size(1)), weights_per_expert_(weights_per_expert), row_of_choice_(chosen.numel()) {
  const std::span<const std::int64_t> choices(chosen.const_data_ptr<std::int64_t>(), chosen.numel());
  std::vector<std::int64_t> next(experts);
  for (const std::int64_t expert : choices) {
    ++next.at(expert);
  }
  std::int64_t rows = 0;
  for (std::int64_t expert = 0; expert < experts; ++expert) {
    const std::int64_t count = std::exchange(next[expert], rows);
    if (count > 0) {
      busy_.push_back({.expert = expert, .first = rows, .count = count});
    } else {
      idle_.push_back(expert);
    }
    rows += count;
  }
  std::ranges::stable_sort(busy_, std::greater(), &ExpertRows::count);
  choice_of_row_ = at::detail::empty_cpu({rows}, at::kLong);
  token_of_row_ = at::detail::empty_cpu({rows}, at::kLong);
  auto* choice_of_row = choice_of_row_.mutable_data_ptr<std::int64_t>();
  auto* token_of_row = token_of_row_.mutable_data_ptr<std::int64_t>();
  for (std::int64_t choice = 0; choice < std::ssize(choices); ++choice) {
    const std::int64_t row = next[choices[choice]]++;
    row_of_choice_[choice] = row;
    choice_of_row[row] = choice;
    token_of_row[row] = choice / top_k_;
  }
}

void Routing::sum_tokens(const at::Tensor& sorted, std::int64_t begin, std::int64_t end, const at::Tensor& sums) const {
  const std::int64_t width = sorted.size(1);
  for (std::int64_t token = begin; token < end; ++token) {
    float* sum = sums.mutable_data_ptr<float>() + (token * width);
    std::fill_n(sum, width, 0.0F);
    for (const std::int64_t row : std::span(row_of_choice_).subspan(token * top_k_, top_k_)) {
      const float* part = sorted.const_data_ptr<float>() + (row * width);
#pragma omp simd
      for (std::int64_t i = 0; i < width; ++i) {
        sum[i] += part[i];
      }
    }
  }
}

at::Tensor Routing::run(const std::function<void(const ExpertRows&)>& task, const at::Tensor& sorted) const {
  const WorkRecording unrecorded(nullptr);
  const FlopCounting uncounted(nullptr);
  const auto run_expert = [&](std::int64_t index, int /*worker*/) {
    const c10::NoGradGuard no_grad;
    const WithoutAutograd guard;
    task(busy_[index]);
  };
  const std::int64_t work = rows() + (kRowsPerRead * std::ssize(busy_));
  const std::int64_t workers = cpu::workers_for(work * weights_per_expert_);
  std::int64_t alone = 0;
  for (; alone < std::ssize(busy_) && (busy_[alone].count + kRowsPerRead) * workers > work; ++alone) {
    run_expert(alone, 0);
  }
  std::array<cpu::Stage, 2> stages;
  stages[0] = {.tasks = std::ssize(busy_) - alone, .run = [&](std::int64_t i, int worker) { run_expert(alone + i, worker); }};
  at::Tensor sums;
  if (sorted.defined()) {
    sums = at::detail::empty_cpu({tokens_, sorted.size(1)}, at::kFloat);
    stages[1] = cpu::range_stage(tokens_, cpu::kElementsPerTask / (top_k_ * sorted.size(1)),
                                 [&](std::int64_t begin, std::int64_t end) { sum_tokens(sorted, begin, end, sums); });
  }
  if (workers == 1) {
    cpu::run_inline(stages);
  } else {
    cpu::run_stages(stages);
  }
  return sums;
}

}  // namespace rhea::ops
