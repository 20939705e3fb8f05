// Spreads work on a list of tensors over the CPU's threads.
#pragma once

#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/task_queue.h"

#include <ATen/core/Tensor.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <functional>
#include <vector>

namespace rhea {

// A tensor of up to so many elements is one task: splitting each operation on it would cost more than it gains.
inline constexpr std::int64_t kLargestTensorTask = 1 << 18;

// Calls run(i) for each tensor, without autograd. Small CPU tensors run side by side; the others in turn, each with all threads.
inline void for_each_tensor(at::TensorList tensors, const std::function<void(std::size_t)>& run) {
  const c10::NoGradGuard no_grad;
  std::vector<std::size_t> small;
  for (std::size_t i = 0; i < tensors.size(); ++i) {
    if (tensors[i].is_cpu() && tensors[i].numel() <= kLargestTensorTask) {
      small.push_back(i);
    } else {
      run(i);
    }
  }
  std::ranges::stable_sort(small, std::greater(), [tensors](std::size_t i) { return tensors[i].numel(); });
  const WorkRecording paused(nullptr);  // a profile would see only this thread's tasks
  ops::cpu::run_tasks(std::ssize(small), [&](std::int64_t task, int /*worker*/) {
    const c10::NoGradGuard no_grad_on_worker;
    run(small[task]);
  });
}

}  // namespace rhea
