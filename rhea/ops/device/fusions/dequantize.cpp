// The block layouts are described beside the CPU kernels, in cpu/blocks-inl.h.
#include "rhea/ops/device/fusions/dequantize.h"

#include "rhea/ops/device/fusions/fusion.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/stack.h>
#include <ATen/ops/where.h>

#include <algorithm>
#include <utility>

namespace rhea::ops {
namespace {

constexpr const char* kDequantizeSource =
#include "fusion_text/dequantize.inc"
    ;

// Where some bits of each pair of neighboring values are: at `shifts` in `words`, and `gap` bits further.
struct BitField {
  at::Tensor words = {};  // int16
  at::Tensor shifts = {};
  int mask = 0;  // 0: the type has no such field
  int gap = 8;
};

// A value is (low + 16 high - zero) scale + offset, where bit 7 of `low` is flipped to make Q8_0's bytes unsigned. All tensors
// broadcast to the pairs of the blocks, in their order.
struct BlockLayout {
  BitField low = {};
  BitField high = {};
  int zero = 0;
  at::Tensor scale = {};   // fp32
  at::Tensor offset = {};  // fp32; undefined: 0
  bool is_e2m1 = false;    // the integer is twice the number whose code `low` is
};

// Reads the fields of all blocks [n, bytes of a block] in their order.
class BlockFields {
 public:
  BlockFields(const at::Tensor& blocks, at::ScalarType shift_dtype)
      : blocks_(blocks), shifts_(at::arange(16, blocks.options().dtype(shift_dtype))) {}

  at::Tensor bytes(std::int64_t count) { return blocks_.narrow(1, std::exchange(offset_, offset_ + count), count); }
  at::Tensor half() { return bytes(2).view(at::kHalf).to(at::kFloat); }  // [n, 1]
  at::Tensor words(at::IntArrayRef shape) {
    return bytes(2 * c10::multiply_integers(shape)).view(at::kShort).unflatten(1, shape);
  }

  // Returns 0, step, 2 step, ...
  at::Tensor shifts(std::int64_t step, at::IntArrayRef shape) const {
    return shifts_.slice(0, 0, step * c10::multiply_integers(shape), step).view(shape);
  }

 private:
  at::Tensor blocks_;
  at::Tensor shifts_;
  std::int64_t offset_ = 0;
};

// Q4_0, Q4_1, Q5_0 and Q5_1.
BlockLayout small_layout(BlockFields fields, bool has_offset, bool has_fifth_bit) {
  BlockLayout layout{.scale = fields.half().unsqueeze(2)};
  if (has_offset) {
    layout.offset = fields.half().unsqueeze(2);
  } else {
    layout.zero = has_fifth_bit ? 16 : 8;
  }
  if (has_fifth_bit) {
    layout.high = {.words = fields.words({2, 1}), .shifts = fields.shifts(2, {8}), .mask = 1, .gap = 1};
  }
  layout.low = {.words = fields.words({1, 8}), .shifts = fields.shifts(4, {2, 1}), .mask = 15};
  return layout;
}

BlockLayout q8_0_layout(BlockFields fields) {
  BlockLayout layout{.zero = 128, .scale = fields.half()};
  layout.low = {.words = fields.words({16}), .shifts = fields.shifts(1, {1}), .mask = 255};
  return layout;
}

// Q4_K and Q5_K: eight groups of 32, each with a scale and an offset of six bits.
BlockLayout k_layout(BlockFields fields, bool has_fifth_bit) {
  const at::Tensor units = fields.bytes(4).view(at::kHalf).to(at::kFloat).unsqueeze(2);
  const at::Tensor first_four = fields.bytes(8).unflatten(1, {2, 4});
  const at::Tensor nibbles = fields.bytes(4);
  const at::Tensor low_bits = at::stack({nibbles.bitwise_and(15), nibbles.bitwise_right_shift(4)}, 1);
  const at::Tensor six_bits = at::cat({first_four.bitwise_and(63), low_bits.add(first_four.bitwise_right_shift(6), 16)}, 2);
  const at::Tensor factors = (units * six_bits).unflatten(2, {4, 2, 1});
  BlockLayout layout{.scale = factors.select(1, 0), .offset = -factors.select(1, 1)};
  if (has_fifth_bit) {
    layout.high = {.words = fields.words({1, 1, 16}), .shifts = fields.shifts(1, {4, 2, 1}), .mask = 1};
  }
  layout.low = {.words = fields.words({4, 1, 16}), .shifts = fields.shifts(4, {2, 1}), .mask = 15};
  return layout;
}

BlockLayout q6_k_layout(BlockFields fields) {
  BlockLayout layout{.zero = 32};
  layout.low = {.words = fields.words({2, 1, 2, 2, 8}), .shifts = fields.shifts(4, {2, 1, 1, 1}), .mask = 15};
  layout.high = {.words = fields.words({2, 1, 1, 2, 8}), .shifts = fields.shifts(2, {2, 2, 1, 1}), .mask = 3};
  const at::Tensor factors = fields.bytes(16).view(at::kChar);
  layout.scale = (fields.half() * factors).unflatten(1, {2, 2, 2, 2, 1});
  return layout;
}

// The codes begin at odd addresses, so they are copied.
BlockLayout mxfp4_layout(BlockFields fields) {
  const at::Tensor exponent = fields.bytes(1).to(at::kInt).unsqueeze(2);
  const at::Tensor bits = at::where(exponent.lt(2), (exponent + 1) * (1 << 21), (exponent - 1) * (1 << 23));
  const at::Tensor codes = fields.bytes(16).clone(at::MemoryFormat::Contiguous).view(at::kShort).unsqueeze(1);
  return {
      .low = {.words = codes, .shifts = fields.shifts(4, {2, 1}), .mask = 15}, .scale = bits.view(at::kFloat), .is_e2m1 = true};
}

BlockLayout layout_of(const BlockFields& fields, GgmlType type) {
  switch (type) {
    case GgmlType::kQ4_0: return small_layout(fields, /*has_offset=*/false, /*has_fifth_bit=*/false);
    case GgmlType::kQ4_1: return small_layout(fields, /*has_offset=*/true, /*has_fifth_bit=*/false);
    case GgmlType::kQ5_0: return small_layout(fields, /*has_offset=*/false, /*has_fifth_bit=*/true);
    case GgmlType::kQ5_1: return small_layout(fields, /*has_offset=*/true, /*has_fifth_bit=*/true);
    case GgmlType::kQ8_0: return q8_0_layout(fields);
    case GgmlType::kQ4_K: return k_layout(fields, /*has_fifth_bit=*/false);
    case GgmlType::kQ5_K: return k_layout(fields, /*has_fifth_bit=*/true);
    case GgmlType::kQ6_K: return q6_k_layout(fields);
    case GgmlType::kMXFP4: return mxfp4_layout(fields);
    default: TORCH_INTERNAL_ASSERT(false, "not a quantized type");
  }
}

// Returns [..., 2]: the field of both values of each pair.
at::Tensor read_field(const BitField& field) {
  const at::Tensor shifts = at::stack({field.shifts, field.shifts + field.gap}, -1);
  const at::Tensor bits = field.words.unsqueeze(-1).bitwise_right_shift(shifts).bitwise_and_(field.mask);
  return field.mask > 127 ? bits.bitwise_xor_(128) : bits;
}

// The magnitudes are 0, 1, 2, 3, 4, 6, 8 and 12.
at::Tensor doubled_e2m1(const at::Tensor& codes) {
  const at::Tensor index = codes.bitwise_and(7);
  const at::Tensor magnitude = index.add((index - 4).clamp_min_(0)).add_((index - 6).clamp_min_(0), 2);
  return at::where(codes.lt(8), magnitude, -magnitude);
}

at::Tensor values_by_aten(const BlockLayout& layout) {
  const at::Tensor integers = layout.is_e2m1 ? doubled_e2m1(read_field(layout.low)) : read_field(layout.low).sub_(layout.zero);
  if (layout.high.mask != 0) {
    integers.add_(read_field(layout.high), 16);
  }
  const at::Tensor values = integers * layout.scale.unsqueeze(-1);
  return layout.offset.defined() ? values.add_(layout.offset.unsqueeze(-1)) : values;
}

at::Tensor dequantize_by_aten(const at::Tensor& blocks, GgmlType type, at::ScalarType dtype) {
  constexpr std::int64_t kValuesAtOnce = std::int64_t{1} << 24;  // bounds the temporaries
  at::Tensor values = at::empty({blocks.size(0), ggml_block(type).elements}, blocks.options().dtype(dtype));
  const std::int64_t step = kValuesAtOnce / values.size(1);
  for (std::int64_t first = 0; first < blocks.size(0); first += step) {
    const BlockFields fields(blocks.slice(0, first, first + step), at::kShort);
    values.slice(0, first, first + step).copy_(values_by_aten(layout_of(fields, type)).flatten(1));
  }
  return values;
}

// The dtype of the shifts makes the kernel's output as wide as a pair. Other inputs stand in for those that a type lacks.
at::Tensor dequantize_fused(const at::Tensor& blocks, GgmlType type, at::ScalarType dtype) {
  const BlockLayout layout = layout_of(BlockFields(blocks, dtype == at::kFloat ? at::kLong : at::kInt), type);
  const BitField& low = layout.low;
  const BitField& high = layout.high.mask != 0 ? layout.high : low;
  const bool has_offset = layout.offset.defined();
  const at::Tensor scale = layout.scale.view(at::kInt);
  const at::Tensor offset = has_offset ? layout.offset.view(at::kInt) : scale;
  const at::Tensor pairs =
      launch_fused(kDequantizeSource, "dequantize_pair", 1, {low.words, low.shifts, high.words, high.shifts, scale, offset},
                   {low.mask, layout.high.mask, high.gap, layout.zero, has_offset, layout.is_e2m1, dtype == at::kHalf})[0];
  return pairs.reshape({-1}).view(dtype);
}

at::Tensor dequantize_blocks(const at::Tensor& blocks, GgmlType type, at::ScalarType dtype, bool is_fused) {
  switch (type) {
    case GgmlType::kF32: return blocks.view(at::kFloat).to(dtype);
    case GgmlType::kF16: return blocks.view(at::kHalf).to(dtype);
    case GgmlType::kBF16: return blocks.view(at::kBFloat16).to(dtype);
    default: return is_fused ? dequantize_fused(blocks, type, dtype) : dequantize_by_aten(blocks, type, dtype);
  }
}

// Any two bytes of the blocks are a finite scale. MXFP4 gets exponents that fp16 can hold.
at::Tensor example_blocks(GgmlType type) {
  const std::int64_t bytes = ggml_block(type).bytes;
  const at::Tensor blocks = check_values("blocks", {10, bytes}).to(at::kHalf).view(at::kByte).view({-1, bytes});
  if (type == GgmlType::kMXFP4) {
    blocks.select(1, 0).remainder_(8).add_(120);
  }
  return blocks;
}

at::Tensor dequantize_example(const at::TensorOptions& options, bool is_fused) {
  std::vector<at::Tensor> results;
  for (const GgmlType type :
       {GgmlType::kQ4_0, GgmlType::kQ5_1, GgmlType::kQ8_0, GgmlType::kQ5_K, GgmlType::kQ6_K, GgmlType::kMXFP4}) {
    const at::Tensor blocks = example_blocks(type).to(options.device());
    results.push_back(dequantize_blocks(blocks, type, options.dtype().toScalarType(), is_fused).flatten());
  }
  return at::cat(results);
}

}  // namespace

const Fusion kDequantizeFusion{.name = "dequantization", .run_example = dequantize_example, .tolerance = 0};

at::Tensor dequantize_rows(const at::Tensor& rows, GgmlType type, at::ScalarType dtype) {
  const GgmlBlock block = ggml_block(type);
  const bool is_fused = rows.numel() > 0 && can_fuse(kDequantizeFusion, rows.options().dtype(dtype));
  const at::Tensor values = dequantize_blocks(rows.reshape({-1, block.bytes}), type, dtype, is_fused);
  return values.reshape({rows.size(0), rows.size(1) / block.bytes * block.elements});
}

}  // namespace rhea::ops
