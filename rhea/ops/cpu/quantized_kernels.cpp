#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/quantized_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/quantized_kernels.h"
#include "rhea/ops/cpu/transposed_blocks-inl.h"

#include <algorithm>
#include <vector>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
#if HWY_TARGET == HWY_SCALAR

const QuantizedKernels* quantized_kernels_of(GgmlType /*type*/, bool /*allows_vnni*/) {
  return nullptr;
}

#else

constexpr int kPairs = kGroup / 2;
// A panel is kPanelVectors * kLanes rows of the weight; a register tile multiplies it with kTileRows rows of x.
constexpr int kPanelVectors = 2, kTileRows = HWY_TARGET == HWY_AVX3 ? 8 : 4;
constexpr std::int64_t kPanelRows = kPanelVectors * kLanes;
constexpr std::int64_t kBatchRows = 128;  // of x, whose accumulators stay in the L1 cache

void quantize_group(const float* x, ActivationGroup& out) {
  constexpr float kSteps = 32767;
  const Lanes d;
  const hn::Rebind<std::int16_t, Lanes> narrow;
  Floats largest = hn::Zero(d), poison = hn::Zero(d);
  for (int v = 0; v < kVectors; ++v) {
    const Floats own = hn::LoadU(d, x + v * kLanes);
    largest = hn::Max(largest, hn::Abs(own));
    poison = hn::MulAdd(own, hn::Zero(d), poison);  // NaN for infinity and NaN
  }
  const float most = hn::GetLane(hn::MaxOfLanes(d, largest));
  const Floats factor = hn::Set(d, most > 1e-30F ? kSteps / most : 0);
  alignas(16) static constexpr std::int32_t kOrder[4] = {0x03020100, 0x0B0A0908, 0x07060504, 0x0F0E0D0C};
  auto sum = hn::Zero(IntLanes());
  for (int v = 0; v < kVectors; ++v) {
    const auto steps = hn::NearestInt(hn::Mul(hn::LoadU(d, x + v * kLanes), factor));
    sum = hn::Add(sum, steps);
    hn::StoreU(hn::DemoteTo(narrow, hn::TableLookupBytes(steps, hn::LoadDup128(IntLanes(), kOrder))), narrow,
               out.steps + v * kLanes);
  }
  out.scale = most / kSteps + hn::GetLane(hn::SumOfLanes(d, poison));
  out.sum = out.scale * static_cast<float>(hn::GetLane(hn::SumOfLanes(IntLanes(), sum)));
}

void quantize_row(const float* x, std::int64_t columns, ActivationGroup* out, std::int64_t out_stride) {
  for (std::int64_t group = 0; group < columns / kGroup; ++group) {
    quantize_group(x + group * kGroup, out[group * out_stride]);
  }
}

HWY_INLINE Floats add_scaled(hn::Vec<IntLanes> products, Floats scale, const ActivationGroup& x, Floats total) {
  return hn::MulAdd(hn::ConvertTo(Lanes(), products), hn::Mul(scale, hn::Set(Lanes(), x.scale)), total);
}

// With four bits, the odd bytes can stay where they are: 256 times their sum still fits int32.
template <GgmlType type>
constexpr bool kShiftsSum = type == GgmlType::kQ4_0 || type == GgmlType::kQ4_1 || type == GgmlType::kQ4_K;

template <GgmlType type>
HWY_INLINE Pairs pairs_of(const TransposedBlock<type>& block, int group, int quad, int odd) {
  if constexpr (kShiftsSum<type>) {
    return hn::BitCast(PairLanes(), hn::And(block.nibbles(group, quad), hn::Set(WordLanes(), 0x000F000FU << (8 * odd))));
  } else {
    return widen<type>(block.bytes(group, quad), odd);
  }
}

// Multiplies kLanes rows of the weight with a single row of x, entirely in registers.
template <GgmlType type, bool vnni>
HWY_NOINLINE Floats multiply_vector(const WeightRows& rows, const ActivationGroup* x) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  constexpr int kQuads = kGroup / 4 / kScalesPerGroup<type>;
  constexpr std::int64_t kGroupBytes = kLanes * kGroup * kBlock.bytes / kBlock.elements;
  const std::uint8_t* next = rows.data + kLanes * rows.stride;
  Floats total = hn::Zero(Lanes());
  for (std::int64_t i = 0; i < rows.columns / kBlock.elements; ++i) {
    const TransposedBlock<type> block(rows.data + i * kBlock.bytes, rows.stride);
#pragma GCC unroll 8
    for (int group = 0; group < kBlock.elements / kGroup; ++group, ++x) {
      prefetch<kGroupBytes>(next);
      next += kGroupBytes;
#pragma GCC unroll 2
      for (int half = 0; half < kScalesPerGroup<type>; ++half) {
        PairAccumulators<vnni, 2> products;
#pragma GCC unroll 8
        for (int quad = half * kQuads; quad < (half + 1) * kQuads; ++quad) {
          products.add(0, pairs_of(block, group, quad, 0), broadcast_pair(&x->steps[std::int64_t{4} * quad]));
          products.add(1, pairs_of(block, group, quad, 1), broadcast_pair(&x->steps[4 * quad + 2]));
        }
        const auto of_odd = kShiftsSum<type> ? hn::ShiftRight<8>(products.total(1)) : products.total(1);
        total = add_scaled(hn::Add(products.total(0), of_odd), block.scale(group, half), *x, total);
      }
      if constexpr (!is_signed<type>) {
        total = hn::MulAdd(block.offset(group), hn::Set(Lanes(), x->sum), total);
      }
      materialize(total);  // keeps the prefetches apart: the CPU drops a burst of them
    }
  }
  return total;
}

// One group of a panel, widened once for all rows of x.
struct PanelGroup {
  HWY_INLINE PanelGroup() {}  // NOLINT(*-use-equals-default,*-member-init): see Group
  Pairs pairs[kPairs][kPanelVectors];
  Floats scales[2][kPanelVectors], offsets[kPanelVectors];
};

template <GgmlType type>
HWY_INLINE void widen_block(const std::uint8_t* from, std::int64_t stride, int v, PanelGroup* out) {
  constexpr int kGroups = ggml_block(type).elements / kGroup;
  const TransposedBlock<type> block(from, stride);
#pragma GCC unroll 8
  for (int group = 0; group < kGroups; ++group) {
#pragma GCC unroll 16
    for (int pair = 0; pair < kPairs; ++pair) {
      out[group].pairs[pair][v] = widen<type>(block.bytes(group, pair / 2), pair % 2);
    }
#pragma GCC unroll 2
    for (int half = 0; half < kScalesPerGroup<type>; ++half) {
      out[group].scales[half][v] = block.scale(group, half);
    }
    if constexpr (!is_signed<type>) {
      out[group].offsets[v] = block.offset(group);
    }
  }
}

// Adds one group's products to totals [num_x, kPanelRows], by the same operations as multiply_vector.
template <int num_scales, bool with_offset, bool vnni, int num_x>
HWY_INLINE void add_tile(const PanelGroup& weight, const ActivationGroup* x, float* HWY_RESTRICT totals) {
  const Lanes d;
#pragma GCC unroll 1
  for (int half = 0; half < num_scales; ++half) {
    PairAccumulators<vnni, num_x * kPanelVectors> products;
#pragma GCC unroll 16
    for (std::int64_t step = 0; step < kPairs / num_scales; ++step) {
      const std::int64_t pair = half * kPairs / num_scales + step;
#pragma GCC unroll 8
      for (int i = 0; i < num_x; ++i) {
        const Pairs steps = broadcast_pair(x[i].steps + 2 * pair);
#pragma GCC unroll 2
        for (int v = 0; v < kPanelVectors; ++v) {
          products.add(i * kPanelVectors + v, weight.pairs[pair][v], steps);
        }
      }
    }
#pragma GCC unroll 8
    for (int i = 0; i < num_x; ++i) {
#pragma GCC unroll 2
      for (int v = 0; v < kPanelVectors; ++v) {
        float* to = totals + i * kPanelRows + v * kLanes;
        const Floats total = add_scaled(products.total(i * kPanelVectors + v), weight.scales[half][v], x[i], hn::Load(d, to));
        hn::Store(with_offset ? hn::MulAdd(weight.offsets[v], hn::Set(d, x[i].sum), total) : total, d, to);
      }
    }
  }
}

// Covers `count` rows with tiles of num_x rows, and the remainder with ever smaller ones.
template <int num_scales, bool with_offset, bool vnni, int num_x = kTileRows>
HWY_NOINLINE void add_tiles(const PanelGroup& weight, const ActivationGroup* x, std::int64_t count, float* totals) {
  for (; count >= num_x; count -= num_x, x += num_x, totals += num_x * kPanelRows) {
    asm("" ::: "memory");  // hoisting the weight's loads out of the loop would only spill them
    add_tile<num_scales, with_offset, vnni, num_x>(weight, x, totals);
  }
  if constexpr (num_x > 1) {
    if (count > 0) {
      add_tiles<num_scales, with_offset, vnni, num_x / 2>(weight, x, count, totals);
    }
  }
}

// Computes totals [count, kPanelRows]. The groups of a row of x are x_stride apart.
// `vnni` is not a template parameter here, because the unrolled widen_block is slow to compile.
template <GgmlType type>
HWY_NOINLINE void multiply_panel(const WeightRows& panel, const ActivationGroup* x, std::int64_t x_stride, std::int64_t count,
                                 bool vnni, float* totals) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  constexpr std::int64_t kGroups = kBlock.elements / kGroup, kGroupBytes = kPanelRows * kBlock.bytes / kGroups;
  if (x_stride == 1) {
    for (int v = 0; v < kPanelVectors; ++v) {
      const WeightRows rows{panel.data + v * kLanes * panel.stride, panel.stride, panel.columns};
      const Floats total = vnni ? multiply_vector<type, kHasVnniForm>(rows, x) : multiply_vector<type, false>(rows, x);
      hn::Store(total, Lanes(), totals + v * kLanes);
    }
    return;
  }
  std::fill_n(totals, count * kPanelRows, 0.0F);
  const std::uint8_t* next = panel.data + kPanelRows * panel.stride;
  PanelGroup groups[kGroups];
  for (std::int64_t i = 0; i < panel.columns / kBlock.elements; ++i) {
#pragma GCC unroll 1
    for (int v = 0; v < kPanelVectors; ++v) {
      widen_block<type>(panel.data + v * kLanes * panel.stride + i * kBlock.bytes, panel.stride, v, groups);
    }
    for (const PanelGroup& group : groups) {
      prefetch<kGroupBytes>(next);
      if (vnni) {
        add_tiles<kScalesPerGroup<type>, !is_signed<type>, kHasVnniForm>(group, x, count, totals);
      } else {
        add_tiles<kScalesPerGroup<type>, !is_signed<type>, false>(group, x, count, totals);
      }
      next += kGroupBytes;
      x += x_stride;
    }
  }
}

template <GgmlType type>
HWY_NOINLINE void multiply_quantized(bool vnni, const WeightRows& weight, std::int64_t begin, std::int64_t end,
                                     const ActivationGroup* x, std::int64_t count, float* y, std::int64_t y_stride) {
  alignas(64) float totals[kBatchRows * kPanelRows];
  std::vector<std::uint8_t> padded;
  for (std::int64_t first = 0; first < count; first += kBatchRows) {
    const std::int64_t batch = std::min(kBatchRows, count - first);
    for (std::int64_t row = begin; row < end; row += kPanelRows) {
      WeightRows panel{weight.data + row * weight.stride, weight.stride, weight.columns};
      const std::int64_t width = std::min(kPanelRows, end - row);
      if (width < kPanelRows) {
        const std::int64_t row_bytes = weight.columns / ggml_block(type).elements * ggml_block(type).bytes;
        padded.assign(panel.data, panel.data + (width - 1) * weight.stride + row_bytes);
        padded.resize(static_cast<std::size_t>(kPanelRows * weight.stride + row_bytes));
        panel.data = padded.data();
      }
      multiply_panel<type>(panel, x + first, count, batch, vnni, totals);
      for (std::int64_t i = 0; i < batch; ++i) {
        std::copy_n(totals + i * kPanelRows, width, y + (first + i) * y_stride + row);
      }
    }
  }
}

template <GgmlType type, bool vnni>
void multiply_in_form(const WeightRows& weight, std::int64_t begin, std::int64_t end, const ActivationGroup* x,
                      std::int64_t count, float* y, std::int64_t y_stride) {
  multiply_quantized<type>(vnni, weight, begin, end, x, count, y, y_stride);
}

template <GgmlType type>
const QuantizedKernels* kernels_for(bool allows_vnni) {
  static constexpr QuantizedKernels kPlain{quantize_row, multiply_in_form<type, false>};
  static constexpr QuantizedKernels kVnni{quantize_row, multiply_in_form<type, true>};
  return allows_vnni && runs_vnni() ? &kVnni : &kPlain;
}

const QuantizedKernels* quantized_kernels_of(GgmlType type, bool allows_vnni) {
  switch (type) {
    case GgmlType::kQ4_0: return kernels_for<GgmlType::kQ4_0>(allows_vnni);
    case GgmlType::kQ4_1: return kernels_for<GgmlType::kQ4_1>(allows_vnni);
    case GgmlType::kQ5_0: return kernels_for<GgmlType::kQ5_0>(allows_vnni);
    case GgmlType::kQ5_1: return kernels_for<GgmlType::kQ5_1>(allows_vnni);
    case GgmlType::kQ8_0: return kernels_for<GgmlType::kQ8_0>(allows_vnni);
    case GgmlType::kQ4_K: return kernels_for<GgmlType::kQ4_K>(allows_vnni);
    case GgmlType::kQ5_K: return kernels_for<GgmlType::kQ5_K>(allows_vnni);
    case GgmlType::kQ6_K: return kernels_for<GgmlType::kQ6_K>(allows_vnni);
    case GgmlType::kMXFP4: return kernels_for<GgmlType::kMXFP4>(allows_vnni);
    default: return nullptr;
  }
}

#endif
// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(quantized_kernels_of);

const QuantizedKernels* quantized_kernels(GgmlType type, bool allows_vnni) {
  return HWY_DYNAMIC_DISPATCH(quantized_kernels_of)(type, allows_vnni);
}

}  // namespace rhea::ops::cpu
#endif
