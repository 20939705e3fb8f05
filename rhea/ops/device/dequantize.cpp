// The block layouts are described beside the CPU kernels, in cpu/blocks-inl.h.
#include "rhea/ops/device/dequantize.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>

#include <algorithm>
#include <utility>

namespace rhea::ops {
namespace {

// Reads the fields of all blocks [n, bytes of a block] in their order.
class BlockFields {
 public:
  explicit BlockFields(at::Tensor blocks) : blocks_(std::move(blocks)) {}

  at::Tensor bytes(std::int64_t count) { return blocks_.narrow(1, std::exchange(offset_, offset_ + count), count); }
  at::Tensor half() { return bytes(2).view(at::kHalf).to(at::kFloat); }  // [n, 1]

 private:
  at::Tensor blocks_;
  std::int64_t offset_ = 0;
};

// [..., m] bytes -> [..., 8 / bits, m] integers, the lowest bits first.
at::Tensor split_bits(const at::Tensor& bytes, int bits) {
  const at::Tensor shifts = at::arange(0, 8, bits, bytes.options()).unsqueeze(1);
  return bytes.unsqueeze(-2).bitwise_right_shift(shifts).bitwise_and_((1 << bits) - 1);
}

// Q4_0, Q4_1, Q5_0 and Q5_1.
at::Tensor dequantize_small(BlockFields fields, bool has_offset, bool has_fifth_bit) {
  const at::Tensor scale = fields.half(), offset = has_offset ? fields.half() : at::Tensor();
  const at::Tensor fifth = has_fifth_bit ? split_bits(fields.bytes(4), 1).mT().flatten(1) : at::Tensor();
  const at::Tensor low = split_bits(fields.bytes(16), 4).flatten(1);
  const at::Tensor q = (has_fifth_bit ? low.add(fifth, 16) : low).to(at::kFloat);
  return has_offset ? q.mul_(scale).add_(offset) : q.sub_(has_fifth_bit ? 16 : 8).mul_(scale);
}

at::Tensor dequantize_q8_0(BlockFields fields) {
  const at::Tensor scale = fields.half();
  return fields.bytes(32).view(at::kChar).to(at::kFloat).mul_(scale);
}

// Q4_K and Q5_K: eight groups of 32, each with a scale and an offset of six bits.
at::Tensor dequantize_k(BlockFields fields, bool has_fifth_bit) {
  const at::Tensor scale = fields.half(), offset = fields.half();
  const at::Tensor first_four = fields.bytes(8).unflatten(1, {2, 4}), last_low_bits = split_bits(fields.bytes(4), 4);
  const at::Tensor six_bits = at::cat({first_four.bitwise_and(63), last_low_bits.add(first_four.bitwise_right_shift(6), 16)}, 2);
  const at::Tensor fifth = has_fifth_bit ? split_bits(fields.bytes(32), 1) : at::Tensor();
  const at::Tensor low = split_bits(fields.bytes(128).unflatten(1, {4, 32}), 4).flatten(1, 2);
  const at::Tensor q = (has_fifth_bit ? low.add(fifth, 16) : low).to(at::kFloat);
  return q.mul_((scale * six_bits.select(1, 0)).unsqueeze(2)).sub_((offset * six_bits.select(1, 1)).unsqueeze(2));
}

at::Tensor dequantize_q6_k(BlockFields fields) {
  const at::Tensor low = split_bits(fields.bytes(128).unflatten(1, {2, 64}), 4).reshape({-1, 16, 16});
  const at::Tensor high = split_bits(fields.bytes(64).unflatten(1, {2, 32}), 2).reshape({-1, 16, 16});
  const at::Tensor factors = fields.bytes(16).view(at::kChar), scale = fields.half();
  return low.add(high, 16).to(at::kFloat).sub_(32).mul_((scale * factors).unsqueeze(2));
}

at::Tensor dequantize_blocks(const at::Tensor& blocks, GgmlType type) {
  const BlockFields fields(blocks);
  switch (type) {
    case GgmlType::kF32: return blocks.view(at::kFloat);
    case GgmlType::kF16: return blocks.view(at::kHalf);
    case GgmlType::kBF16: return blocks.view(at::kBFloat16);
    case GgmlType::kQ4_0: return dequantize_small(fields, /*has_offset=*/false, /*has_fifth_bit=*/false);
    case GgmlType::kQ4_1: return dequantize_small(fields, /*has_offset=*/true, /*has_fifth_bit=*/false);
    case GgmlType::kQ5_0: return dequantize_small(fields, /*has_offset=*/false, /*has_fifth_bit=*/true);
    case GgmlType::kQ5_1: return dequantize_small(fields, /*has_offset=*/true, /*has_fifth_bit=*/true);
    case GgmlType::kQ8_0: return dequantize_q8_0(fields);
    case GgmlType::kQ4_K: return dequantize_k(fields, /*has_fifth_bit=*/false);
    case GgmlType::kQ5_K: return dequantize_k(fields, /*has_fifth_bit=*/true);
    case GgmlType::kQ6_K: return dequantize_q6_k(fields);
  }
  TORCH_INTERNAL_ASSERT(false, "unknown GgmlType");
}

}  // namespace

void dequantize_into(const at::Tensor& to, const at::Tensor& rows, GgmlType type) {
  constexpr std::int64_t kValuesAtOnce = std::int64_t{1} << 25;  // bounds the fp32 temporaries
  const std::int64_t step = std::max<std::int64_t>(1, kValuesAtOnce / std::max<std::int64_t>(1, to.size(1)));
  for (std::int64_t first = 0; first < to.size(0); first += step) {
    const std::int64_t count = std::min(step, to.size(0) - first);
    const at::Tensor blocks = rows.narrow(0, first, count).reshape({-1, ggml_block(type).bytes});
    to.narrow(0, first, count).copy_(dequantize_blocks(blocks, type).reshape({count, -1}));
  }
}

}  // namespace rhea::ops
