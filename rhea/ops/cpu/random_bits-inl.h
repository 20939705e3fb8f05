// Counter-based random bits for kernels. Included once per instruction set (Highway's scheme). device/random_bits.h is the same
// function in ATen ops.
#if defined(RHEA_OPS_CPU_RANDOM_BITS_INL_H_) == defined(HWY_TARGET_TOGGLE)
#ifdef RHEA_OPS_CPU_RANDOM_BITS_INL_H_
#undef RHEA_OPS_CPU_RANDOM_BITS_INL_H_
#else
#define RHEA_OPS_CPU_RANDOM_BITS_INL_H_
#endif

#include <hwy/highway.h>

#include <cstdint>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
namespace hn = hwy::HWY_NAMESPACE;

// 32 random bits for each index: the mixing function triple32 (Wellons, "Prospecting for hash functions", 2018), which takes in
// half of the key before each of the first two multiplications. With two of them alone, neighbours are dropped together too
// rarely. Philox would cost several times the pass over memory.
template <class Bits>
HWY_INLINE hn::Vec<Bits> random_bits(Bits d, std::uint32_t first, std::uint64_t key) {
  auto x = hn::Add(hn::Iota(d, 0), hn::Set(d, first + static_cast<std::uint32_t>(key)));
  x = hn::Mul(hn::Xor(x, hn::ShiftRight<17>(x)), hn::Set(d, 0xED5AD4BBU));
  x = hn::Xor(hn::Xor(x, hn::ShiftRight<11>(x)), hn::Set(d, static_cast<std::uint32_t>(key >> 32)));
  x = hn::Mul(x, hn::Set(d, 0xAC4C1B51U));
  x = hn::Mul(hn::Xor(x, hn::ShiftRight<15>(x)), hn::Set(d, 0x31848BABU));
  return hn::Xor(x, hn::ShiftRight<14>(x));
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();
#endif
