#include "rhea/ops/weight.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/fusions/dequantize.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/index_select.h>

#include <algorithm>

namespace rhea::ops {

std::int64_t Weight::columns() const {
  if (!blocks) {
    return tensor.size(-1);
  }
  const GgmlBlock block = ggml_block(*blocks);
  return tensor.size(-1) / block.bytes * block.elements;
}

at::Tensor Weight::unpacked(at::ScalarType dtype) const {
  if (!blocks) {
    return tensor;
  }
  if (tensor.dim() == 3) {  // stacked matrices
    return Weight(tensor.flatten(0, 1), blocks).unpacked(dtype).unflatten(0, {tensor.size(0), tensor.size(1)});
  }
  if (!tensor.is_cpu()) {
    return dequantize_rows(tensor, *blocks, dtype);
  }
  const at::ScalarType written = dtype == at::kBFloat16 ? at::kBFloat16 : at::kFloat;
  const at::Tensor numbers = at::empty({rows(), columns()}, tensor.options().dtype(written));
  unpack(0, 0, numbers);
  return numbers.to(dtype);
}

at::Tensor Weight::unpacked_rows(const at::Tensor& ids, at::ScalarType dtype) const {
  return Weight(at::index_select(tensor, 0, ids), blocks).unpacked(dtype).to(dtype);
}

void Weight::unpack(std::int64_t row, std::int64_t column, const at::Tensor& to) const {
  if (!tensor.is_cpu()) {
    fail("Weight::unpack() runs on the CPU only, and this weight is on {}: use unpacked()", tensor.device().str());
  }
  constexpr std::int64_t kGrain = 1 << 14;  // numbers that a thread should at least have
  const std::int64_t count = to.size(1);
  const cpu::WeightRows from = cpu_rows();
  const cpu::WeightKernels& kernels = cpu::weight_kernels(type());
  const auto unpack_rows = [&](auto unpack_row, auto* out) {
    cpu::run_ranges(to.size(0), std::max<std::int64_t>(1, kGrain / std::max<std::int64_t>(1, count)),
                    [&](std::int64_t begin, std::int64_t end) {
                      for (std::int64_t i = begin; i < end; ++i) {
                        unpack_row(from.data + (row + i) * from.stride, column, count, out + i * count);
                      }
                    });
  };
  if (to.scalar_type() == at::kFloat) {
    unpack_rows(kernels.unpack_floats, to.mutable_data_ptr<float>());
  } else {
    unpack_rows(kernels.unpack_bfloat16s, to.mutable_data_ptr<at::BFloat16>());
  }
}

bool Weight::has_kernels() const {
  const at::ScalarType dtype = tensor.scalar_type();
  return tensor.is_cpu() && tensor.stride(1) == 1 &&
         (blocks || dtype == at::kFloat || dtype == at::kBFloat16 || dtype == at::kHalf);
}

GgmlType Weight::type() const {
  const at::ScalarType dtype = tensor.scalar_type();
  return blocks ? *blocks : dtype == at::kBFloat16 ? GgmlType::kBF16 : dtype == at::kHalf ? GgmlType::kF16 : GgmlType::kF32;
}

cpu::WeightRows Weight::cpu_rows() const {
  return {.data = static_cast<const std::uint8_t*>(tensor.const_data_ptr()),
          .stride = tensor.stride(0) * tensor.element_size(),
          .columns = columns()};
}

}  // namespace rhea::ops
