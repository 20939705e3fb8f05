#include "rhea/ops/dropout.h"

#include "rhea/ops/cpu/dropout_kernel.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/fusions/dropout_mask.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty_like.h>

#include <algorithm>

namespace rhea::ops {
namespace {

at::Tensor apply(const at::Tensor& x, const Dropout& options) {
  const WorkScope scope(Work::kActivation, [&] { return bytes_of(x, 2); });
  if (!cpu::has_kernels_for(x)) {
    return zero_dropped(x * (1 / (1 - options.probability)), options);
  }
  const at::Tensor from = x.contiguous(), to = at::empty_like(from);
  const std::int64_t row_size = x.numel() / x.size(0);
  cpu::with_element_type(x.scalar_type(), [&]<class T>(T) {
    const T* in = from.const_data_ptr<T>();
    T* out = to.mutable_data_ptr<T>();
    cpu::run_ranges(x.numel(), cpu::kElementsPerTask, [&](std::int64_t begin, std::int64_t end) {
      while (begin < end) {
        const std::int64_t column = begin % row_size, count = std::min(end - begin, row_size - column);
        cpu::drop<T>(count, column, options.row_keys[begin / row_size], options.probability, in + begin, out + begin);
        begin += count;
      }
    });
  });
  return to;
}

}  // namespace

Recomputable dropout(const Recomputable& x, const Dropout& options) {
  if (options.probability == 0) {
    return x;
  }
  check_row_keys(x.tensor, options);
  const at::Tensor kept = x.recompute ? at::Tensor() : x.tensor.detach();
  const auto forward = [kept, options, again = x.recompute] { return apply(kept.defined() ? kept : again(), options); };
  return {with_gradient("dropout", {x.tensor}, {apply(x.tensor.detach(), options)},
                        [options](at::TensorList grad) { return std::vector{apply(grad[0], options)}; })[0],
          forward};
}

}  // namespace rhea::ops
