#include "rhea/optim/clip.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/_foreach_mul.h>
#include <ATen/ops/_foreach_norm.h>
#include <ATen/ops/linalg_vector_norm.h>
#include <ATen/ops/stack.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"

namespace rhea {

namespace {

double num_bytes(at::TensorList tensors) {
  double bytes = 0;
  for (const at::Tensor& tensor : tensors) {
    bytes += static_cast<double>(tensor.nbytes());
  }
  return bytes;
}

double square(float x) {
  return static_cast<double>(x) * x;
}

// Blocks have a fixed size, so that the sum does not depend on the number of threads either.
template <class T>
double sum_of_squares(const at::Tensor& gradient) {
  constexpr std::int64_t kBlock = 1 << 16, kLanes = 16;
  const at::Tensor values = gradient.contiguous();
  const T* x = values.const_data_ptr<T>();
  const std::int64_t count = values.numel(), blocks = (count + kBlock - 1) / kBlock;
  std::vector<double> sums(static_cast<std::size_t>(blocks));
  at::parallel_for(0, blocks, 1, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t block = begin; block < end; ++block) {
      std::array<double, kLanes> lanes{};
      const std::int64_t last = std::min(count, (block + 1) * kBlock);
      std::int64_t i = block * kBlock;
      for (; i + kLanes <= last; i += kLanes) {
        for (std::int64_t lane = 0; lane < kLanes; ++lane) {
          lanes[lane] += square(x[i + lane]);
        }
      }
      for (; i < last; ++i) {
        lanes[0] += square(x[i]);
      }
      sums[block] = std::accumulate(lanes.begin(), lanes.end(), 0.0);
    }
  });
  return std::accumulate(sums.begin(), sums.end(), 0.0);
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
  for (const at::Tensor& gradient : gradients) {
    if (gradient.numel() == 0) {  // a rank may have no row of a small matrix
      continue;
    }
    if (p != 2.0) {
      total = total.maximum(at::linalg_vector_norm(gradient, p).to(at::kDouble));
    } else if (gradient.is_cpu() && gradient.scalar_type() == at::kFloat) {
      total += sum_of_squares<float>(gradient);
    } else if (gradient.is_cpu() && gradient.scalar_type() == at::kBFloat16) {
      total += sum_of_squares<at::BFloat16>(gradient);
    } else {
      total += at::linalg_vector_norm(gradient, 2.0, std::nullopt, false, at::kDouble).square();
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

void clip_shard_(at::TensorList gradients, double max_norm, double norm) {
  // In fp32, as PyTorch's arithmetic of tensors.
  const float factor = static_cast<float>(max_norm) / (static_cast<float>(norm) + 1e-6F);
  if (max_norm <= 0 || factor >= 1.0F || gradients.empty()) {
    return;
  }
  const c10::AutoGradMode no_grad(false);
  const WorkScope scope(Work::kClipping, [&] { return WorkAmount{.bytes = 2 * num_bytes(gradients)}; });
  at::_foreach_mul_(gradients, at::Scalar(factor));
}

}  // namespace rhea
