#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/dropout_kernel.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/dropout_kernel.h"
#include "rhea/ops/cpu/random_bits-inl.h"

#include <algorithm>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Lanes = hn::ScalableTag<float>;
using Bits = hn::RebindToUnsigned<Lanes>;
constexpr std::int64_t kLanes = hn::MaxLanes(Lanes());

template <class T>
void drop_elements(std::int64_t n, std::int64_t first, std::uint64_t key, double probability, const T* x, T* y) {
  const Lanes d;
  const hn::RebindToSigned<Lanes> signed_lanes;
  // The bits as signed numbers: they are compared fastest.
  const auto limit = hn::Set(signed_lanes, static_cast<std::int32_t>((probability - 0.5) * 0x1p32));
  const auto scale = hn::Set(d, static_cast<float>(1 / (1 - probability)));
  const auto drop_vector = [&](std::int64_t i, const T* from, T* to) {
    const auto bits = random_bits(Bits(), static_cast<std::uint32_t>(first + i), key);
    const auto dropped = hn::RebindMask(d, hn::Lt(hn::BitCast(signed_lanes, bits), limit));
    store_floats(d, hn::IfThenZeroElse(dropped, hn::Mul(load_floats(d, from), scale)), to);
  };
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    drop_vector(i, x + i, y + i);
  }
  T rest[kLanes] = {}, out[kLanes];
  std::copy(x + i, x + n, rest);
  drop_vector(i, rest, out);
  std::copy(out, out + (n - i), y + i);
}

void drop_floats(std::int64_t n, std::int64_t first, std::uint64_t key, double probability, const float* x, float* y) {
  drop_elements(n, first, key, probability, x, y);
}
void drop_bfloat16s(std::int64_t n, std::int64_t first, std::uint64_t key, double probability, const at::BFloat16* x,
                    at::BFloat16* y) {
  drop_elements(n, first, key, probability, x, y);
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(drop_floats);
HWY_EXPORT(drop_bfloat16s);

template <>
void drop(std::int64_t n, std::int64_t first, std::uint64_t key, double probability, const float* x, float* y) {
  HWY_DYNAMIC_DISPATCH(drop_floats)(n, first, key, probability, x, y);
}
template <>
void drop(std::int64_t n, std::int64_t first, std::uint64_t key, double probability, const at::BFloat16* x, at::BFloat16* y) {
  HWY_DYNAMIC_DISPATCH(drop_bfloat16s)(n, first, key, probability, x, y);
}

}  // namespace rhea::ops::cpu
#endif
