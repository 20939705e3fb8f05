#include "rhea/optim/clip.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/_foreach_mul.h>
#include <ATen/ops/_foreach_norm.h>
#include <ATen/ops/linalg_vector_norm.h>
#include <ATen/ops/stack.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <cmath>
#include <numeric>

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/sum_of_squares.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/optim/tensor_tasks.h"

namespace rhea {

namespace {

double num_bytes(at::TensorList tensors) {
  double bytes = 0;
  for (const at::Tensor& tensor : tensors) {
    bytes += static_cast<double>(tensor.nbytes());
  }
  return bytes;
}

// Returns the tasks that fill `sums`. Blocks have a fixed size, so that their total does not depend on the number of threads.
ops::cpu::Stage square_blocks(const at::Tensor& gradient, std::vector<double>& sums) {
  static constexpr std::int64_t kBlock = 1 << 16;
  if (!ops::cpu::has_kernels_for(gradient)) {
    sums = {at::linalg_vector_norm(gradient, 2.0, std::nullopt, false, at::kDouble).square().item<double>()};
    return {.tasks = 0, .run = {}, .waits = false};
  }
  sums.resize((gradient.numel() + kBlock - 1) / kBlock);
  const auto run = [values = gradient.contiguous(), &sums](std::int64_t block, int /*worker*/) {
    sums[block] = ops::cpu::sum_of_squares(values, block * kBlock, std::min(kBlock, values.numel() - block * kBlock));
  };
  return {.tasks = std::ssize(sums), .run = run, .waits = false};
}

double squared_norm(at::TensorList gradients) {
  std::vector<std::vector<double>> sums(gradients.size());
  std::vector<ops::cpu::Stage> stages;
  for (std::size_t i = 0; i < gradients.size(); ++i) {
    stages.push_back(square_blocks(gradients[i], sums[i]));
  }
  ops::cpu::run_stages(stages);
  double total = 0;
  for (const std::vector<double>& of_blocks : sums) {
    total += std::accumulate(of_blocks.begin(), of_blocks.end(), 0.0);
  }
  return total;
}

// A reduction to fp64 would copy each gradient first, so only the norms of the tensors are combined in fp64.
at::Tensor part_of_norm_on_gpu(at::TensorList gradients, double p) {
  std::vector<at::Tensor> filled = gradients.vec();
  std::erase_if(filled, [](const at::Tensor& gradient) { return gradient.numel() == 0; });
  if (filled.empty()) {
    return at::zeros({}, gradients[0].options().dtype(at::kDouble));
  }
  const bool has_bfloat16 = std::ranges::count(filled, at::kBFloat16, &at::Tensor::scalar_type) > 0;
  const auto dtype = has_bfloat16 ? std::optional(at::kFloat) : std::nullopt;
  const at::Tensor norms = at::stack(at::_foreach_norm(filled, p, dtype)).to(at::kDouble);
  return p == 2.0 ? norms.square().sum() : norms.max();
}

}  // namespace

std::vector<at::Tensor> gradients_of(std::span<const NamedTensor> parameters) {
  std::vector<at::Tensor> gradients;
  for (const NamedTensor& parameter : parameters) {
    if (parameter.tensor.grad().defined()) {
      gradients.push_back(parameter.tensor.grad());
    }
  }
  return gradients;
}

at::Tensor total_norm(at::TensorList gradients, double p) {
  return norm_from_parts(part_of_norm(gradients, p), p);
}

at::Tensor part_of_norm(at::TensorList gradients, double p) {
  if (p != 2.0 && !(std::isinf(p) && p > 0)) {
    fail_usage("training.norm_type: expected 2 or inf, found {}", p);
  }
  const c10::AutoGradMode no_grad(false);
  const WorkScope scope(Work::kClipping, [&] { return WorkAmount{.bytes = num_bytes(gradients)}; });
  if (!gradients.empty() && gradients[0].is_cuda()) {
    return part_of_norm_on_gpu(gradients, p);
  }
  at::Tensor total =
      at::zeros({}, gradients.empty() ? at::TensorOptions(at::kDouble) : gradients[0].options().dtype(at::kDouble));
  if (p == 2.0) {
    return total.fill_(squared_norm(gradients));
  }
  for (const at::Tensor& gradient : gradients) {
    if (gradient.numel() > 0) {  // a rank may have no row of a small matrix
      total = total.maximum(at::linalg_vector_norm(gradient, p).to(at::kDouble));
    }
  }
  return total;
}

at::Tensor norm_from_parts(const at::Tensor& total, double p) {
  return (p == 2.0 ? total.sqrt() : total).to(at::kFloat);
}

bool is_norm_type(at::TensorList gradients, double norm) {
  if (std::isinf(norm)) {
    return std::isfinite(total_norm(gradients).item<double>());
  }
  const auto matches = [&](double p) { return std::abs(total_norm(gradients, p).item<double>() - norm) < 1e-4; };
  return norm == 2.0 && !matches(2.0) && !matches(INFINITY);
}

void clip_(at::TensorList gradients, double max_norm, double norm) {
  // In fp32, as PyTorch's arithmetic of tensors.
  const float factor = static_cast<float>(max_norm) / (static_cast<float>(norm) + 1e-6F);
  if (max_norm <= 0 || factor >= 1.0F || gradients.empty()) {
    return;
  }
  const c10::AutoGradMode no_grad(false);
  const WorkScope scope(Work::kClipping, [&] { return WorkAmount{.bytes = 2 * num_bytes(gradients)}; });
  if (gradients[0].is_cpu()) {
    for_each_tensor(gradients, [&](std::size_t i) { at::_foreach_mul_(gradients.slice(i, 1), at::Scalar(factor)); });
  } else {
    at::_foreach_mul_(gradients, at::Scalar(factor));
  }
}

}  // namespace rhea
