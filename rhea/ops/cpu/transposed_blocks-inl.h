// Reads ggml's quantized blocks transposed: each 32-bit SIMD lane holds one row of the weight. A matmul then needs no horizontal
// reduction, and one vector operation applies the scales of many rows. Included once per instruction set (Highway's scheme).
#if defined(RHEA_OPS_CPU_TRANSPOSED_BLOCKS_INL_H_) == defined(HWY_TARGET_TOGGLE)
#ifdef RHEA_OPS_CPU_TRANSPOSED_BLOCKS_INL_H_
#undef RHEA_OPS_CPU_TRANSPOSED_BLOCKS_INL_H_
#else
#define RHEA_OPS_CPU_TRANSPOSED_BLOCKS_INL_H_
#endif

#include "rhea/ops/cpu/int16_pairs-inl.h"

#if HWY_TARGET != HWY_SCALAR
HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

// Converts the fp16 number in the lower half of each word.
HWY_INLINE Floats low_half(Words words) {
  const hn::Rebind<std::uint16_t, Lanes> narrow;
  return promote_halves(Lanes(), hn::BitCast(hn::Rebind<hwy::float16_t, Lanes>(), hn::TruncateTo(narrow, words)));
}

// Extracts `count` bits from bit `first` of every byte.
HWY_INLINE Words byte_bits(Words words, int first, int count) {
  return hn::And(hn::ShiftRightSame(words, first), hn::Set(WordLanes(), 0x01010101U * ((1U << count) - 1)));
}

// Extracts `count` bits from bit `first` of every word.
HWY_INLINE Words word_bits(Words words, int first, int count) {
  return hn::And(hn::ShiftRightSame(words, first), hn::Set(WordLanes(), (1U << count) - 1));
}

HWY_INLINE Floats to_floats(Words words) {
  return hn::ConvertTo(Lanes(), hn::BitCast(IntLanes(), words));
}

// Returns 2^(exponent - 128), which is subnormal for the first two.
HWY_INLINE Floats mxfp4_scale(Words exponent) {
  const Words one = hn::Set(WordLanes(), 1);
  const Words subnormal = hn::ShiftLeft<21>(hn::Add(exponent, one));
  const Words normal = hn::ShiftLeft<23>(hn::Sub(exponent, one));
  return hn::BitCast(Lanes(), hn::IfThenElse(hn::Gt(exponent, one), normal, subnormal));
}

// Whether the integers are signed. The other types are unsigned, with an offset.
template <GgmlType type>
constexpr bool is_signed = type == GgmlType::kQ8_0 || type == GgmlType::kQ6_K || type == GgmlType::kMXFP4;

// A group of 32 weights is q * scale + offset. In Q6_K each half of a group has its own scale.
template <GgmlType type>
constexpr int kScalesPerGroup = type == GgmlType::kQ6_K ? 2 : 1;

// The scales of one block from each of kLanes rows.
template <GgmlType type>
class TransposedScales {
 public:
  HWY_INLINE TransposedScales(const std::uint8_t* block, std::int64_t stride) {
    if constexpr (type == GgmlType::kQ6_K) {
      load_transposed(block + kBlock.bytes - 16, stride, header_);  // the fp16 scale is last
      load_transposed(block + kFactorsOfQ6, stride, factors_);
    } else {
      load_transposed(block, stride, header_);
    }
  }

  HWY_INLINE Floats scale(int group, int half) const {
    if constexpr (type == GgmlType::kQ6_K) {
      const int index = 2 * group + half;
      const auto top = hn::BitCast(IntLanes(), hn::ShiftLeftSame(factors_[index / 4], 24 - index % 4 * 8));
      return hn::Mul(low_half(hn::ShiftRight<16>(header_[3])), hn::ConvertTo(Lanes(), hn::ShiftRight<24>(top)));
    } else if constexpr (type == GgmlType::kMXFP4) {
      return mxfp4_scale(word_bits(header_[0], 0, 8));
    } else if constexpr (kBlock.elements > kGroup) {
      return hn::Mul(low_half(header_[0]), six_bits(group, 0));
    } else {
      return low_half(header_[0]);
    }
  }

  HWY_INLINE Floats offset(int group) const {
    static_assert(!is_signed<type>);
    if constexpr (!has_offset<type>) {
      return hn::Mul(low_half(header_[0]), hn::Set(Lanes(), type == GgmlType::kQ4_0 ? -8.0F : -16.0F));
    } else if constexpr (kBlock.elements > kGroup) {
      return hn::Mul(hn::Neg(low_half(hn::ShiftRight<16>(header_[0]))), six_bits(group, 1));
    } else {
      return low_half(hn::ShiftRight<16>(header_[0]));
    }
  }

 protected:
  static constexpr GgmlBlock kBlock = ggml_block(type);
  static constexpr int kFactorsOfQ6 = 192;  // where they begin in a block

  Words header_[4];

 private:
  // Decodes a 6-bit scale (which = 0) or minimum (which = 1) of Q4_K and Q5_K.
  HWY_INLINE Floats six_bits(int group, int which) const {
    const int first = group % 4 * 8;
    if (group < 4) {
      return to_floats(word_bits(header_[1 + which], first, 6));
    }
    const Words high = hn::ShiftLeft<4>(word_bits(header_[1 + which], first + 6, 2));
    return to_floats(hn::Or(word_bits(header_[3], first + 4 * which, 4), high));
  }

  Words factors_[4];  // of Q6_K
};

// The whole blocks. After inlining, `group` and `quad` are constants and only the needed shuffles remain.
template <GgmlType type>
class TransposedBlock : public TransposedScales<type> {
 public:
  HWY_INLINE TransposedBlock(const std::uint8_t* block, std::int64_t stride) : TransposedScales<type>(block, stride) {
#pragma GCC unroll 16
    for (int word = 0; word < kBodyWords; word += 4) {
      load_transposed(block + kHeaderBytes + std::int64_t{4} * word, stride, body_ + word);
    }
  }

  // Of a type with four bits: as bytes(), but the upper half of each byte is not cleared.
  HWY_INLINE Words nibbles(int group, int quad) const {
    if constexpr (type == GgmlType::kQ4_K) {
      return hn::ShiftRightSame(body_[group / 2 * 8 + quad], group % 2 * 4);
    } else {
      return hn::ShiftRightSame(body_[quad % 4], quad / 4 * 4);
    }
  }

  // Returns integers [4 quad, 4 quad + 4) of a group, one per byte.
  HWY_INLINE Words bytes(int group, int quad) const {
    const WordLanes d;
    if constexpr (type == GgmlType::kQ8_0) {
      return body_[quad];
    } else if constexpr (type == GgmlType::kMXFP4) {
      const auto table = hn::LoadDup128(hn::Repartition<std::int8_t, WordLanes>(), kDoubledE2m1);
      return hn::TableLookupBytes(table, byte_bits(nibbles(group, quad), 0, 4));
    } else if constexpr (type == GgmlType::kQ5_K) {
      return hn::Or(byte_bits(body_[8 + group / 2 * 8 + quad], group % 2 * 4, 4),
                    hn::ShiftLeft<4>(byte_bits(body_[quad], group, 1)));
    } else if constexpr (type == GgmlType::kQ6_K) {
      const hn::Repartition<std::uint8_t, WordLanes> d8;
      const Words low = byte_bits(body_[group / 4 * 16 + group % 2 * 8 + quad], group % 4 / 2 * 4, 4);
      const Words high = byte_bits(body_[32 + group / 4 * 8 + quad], group % 4 * 2, 2);
      return hn::BitCast(d, hn::Sub(hn::BitCast(d8, hn::Or(low, hn::ShiftLeft<4>(high))), hn::Set(d8, 32)));
    } else if constexpr (type == GgmlType::kQ5_0 || type == GgmlType::kQ5_1) {
      const Words fifth =
          type == GgmlType::kQ5_1 ? header_[1] : hn::Or(hn::ShiftRight<16>(header_[0]), hn::ShiftLeft<16>(header_[1]));
      const Words spread = hn::Mul(word_bits(fifth, 4 * quad, 4), hn::Set(d, 0x02040810U));  // bit i to bit 4 of byte i
      return hn::Or(byte_bits(body_[quad % 4], quad / 4 * 4, 4), hn::And(spread, hn::Set(d, 0x10101010U)));
    } else {
      return byte_bits(nibbles(group, quad), 0, 4);
    }
  }

 private:
  using TransposedScales<type>::kBlock;
  using TransposedScales<type>::kFactorsOfQ6;
  using TransposedScales<type>::header_;
  static constexpr int kHeaderBytes = type == GgmlType::kQ6_K ? 0 : kBlock.elements > kGroup ? 16 : kBlock.bytes % 16;
  static constexpr int kBodyWords = (type == GgmlType::kQ6_K ? kFactorsOfQ6 : kBlock.bytes - kHeaderBytes) / 4;

  Words body_[kBodyWords];
};

// Widens bytes 0 and 2 (odd = 0) or 1 and 3 (odd = 1) of each word to a pair of int16.
template <GgmlType type>
HWY_INLINE Pairs widen(Words bytes, int odd) {
  if constexpr (is_signed<type>) {
    const Pairs both = hn::BitCast(PairLanes(), bytes);
    return hn::ShiftRight<8>(odd != 0 ? both : hn::ShiftLeft<8>(both));
  } else {
    const hn::RebindToUnsigned<PairLanes> d;
    const auto both = hn::BitCast(d, bytes);
    return hn::BitCast(PairLanes(), odd != 0 ? hn::ShiftRight<8>(both) : hn::And(both, hn::Set(d, 0xFF)));
  }
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();
#endif
#endif
