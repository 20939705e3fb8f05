#include "rhea/ops/device/dropout_mask.h"

#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/tensor.h>

#include <vector>

namespace rhea::ops {
namespace {

// x ^= x >> bits, with the logical shift that ATen has only for unsigned types that lack arithmetic.
const at::Tensor& xor_shift(const at::Tensor& x, int bits) {
  return x.bitwise_xor_(x.bitwise_right_shift(bits).bitwise_and_((1 << (32 - bits)) - 1));
}

}  // namespace

at::Tensor dropout_mask(const at::Tensor& x, const Dropout& options) {
  std::vector<std::int32_t> halves;
  for (const std::uint64_t key : options.row_keys) {
    halves.insert(halves.end(), {static_cast<std::int32_t>(key), static_cast<std::int32_t>(key >> 32)});
  }
  const at::Tensor keys = to_device(at::tensor(halves, at::kInt).view({-1, 2}), x.device());
  const at::Tensor bits = at::arange(x.numel() / x.size(0), keys.options()).add(keys.narrow(1, 0, 1));
  xor_shift(bits, 17).mul_(static_cast<std::int32_t>(0xED5AD4BBU));
  xor_shift(bits, 11).bitwise_xor_(keys.narrow(1, 1, 1)).mul_(static_cast<std::int32_t>(0xAC4C1B51U));
  xor_shift(bits, 15).mul_(static_cast<std::int32_t>(0x31848BABU));
  return xor_shift(bits, 14).lt(static_cast<std::int32_t>((options.probability - 0.5) * 0x1p32)).view(x.sizes());
}

}  // namespace rhea::ops
