#include "rhea/ops/cpu/self_check/sample_products.h"

#include "rhea/core/random.h"
#include "rhea/ops/cpu/matmul/packing.h"
#include "rhea/ops/cpu/quantized_kernels.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <numeric>

namespace rhea::ops::cpu {
namespace {

// Returns values in [-1, 1] that bf16 holds exactly.
std::vector<float> sample_values(std::uint64_t key, std::int64_t count) {
  std::vector<float> values(count);
  for (std::int64_t i = 0; i < count; ++i) {
    values[i] = at::BFloat16(static_cast<float>((2 * uniform(key, i)) - 1));
  }
  return values;
}

template <class T>
MatrixView view_of_values(std::vector<T>& values, std::int64_t columns) {
  const GgmlType type = sizeof(T) == sizeof(float) ? GgmlType::kF32 : GgmlType::kBF16;
  const std::int64_t stride = columns * std::int64_t{sizeof(T)};
  return {reinterpret_cast<std::uint8_t*>(values.data()), type, std::ssize(values) / columns, columns, stride};
}

std::vector<float> transposed_square(const std::vector<float>& values, std::int64_t size) {
  std::vector<float> result(values.size());
  for (std::int64_t row = 0; row < size; ++row) {
    for (std::int64_t column = 0; column < size; ++column) {
      result[(column * size) + row] = values[(row * size) + column];
    }
  }
  return result;
}

// Returns x [m, depth] times the transpose of weight [n, depth].
std::vector<double> plain_product(const std::vector<float>& x, const std::vector<float>& weight, std::int64_t depth) {
  std::vector<double> result;
  for (std::int64_t row = 0; row < std::ssize(x); row += depth) {
    for (std::int64_t column = 0; column < std::ssize(weight); column += depth) {
      double sum = 0;
      for (std::int64_t i = 0; i < depth; ++i) {
        sum += static_cast<double>(x[row + i]) * weight[column + i];
      }
      result.push_back(sum);
    }
  }
  return result;
}

void append_scaled(SampleProducts& products, const std::vector<float>& found, const std::vector<double>& expected) {
  const double squares = std::inner_product(expected.begin(), expected.end(), expected.begin(), 0.0);
  const double scale = std::sqrt(static_cast<double>(expected.size()) / squares);
  for (std::size_t i = 0; i < expected.size(); ++i) {
    products.found.push_back(scale * found[i]);
    products.expected.push_back(scale * expected[i]);
  }
}

// b fits one panel, and one part of the inner dimension.
std::vector<float> multiply_one_panel(const GemmKernel& kernel, const MatrixView& a, const MatrixView& b) {
  const InnerPart part = split_inner_dimension(kernel, a.columns).front();
  const std::int64_t row_bytes = part.all_words * std::int64_t{sizeof(Word)};
  std::vector<std::byte> rows(a.rows * row_bytes);
  std::vector<Word> panel(part.panel_words());
  std::vector<float> result(a.rows * b.columns);
  pack_rows(part, a, {0, a.rows}, rows.data(), row_bytes);
  pack_panel(part, b, 0, b.columns, /*rounds=*/false, panel.data());
  multiply_panel({.kernel = &kernel,
                  .rows = a.rows,
                  .columns = b.columns,
                  .product = {rows.data(), row_bytes, panel.data(), kPanelColumns, part.words, part.block_words},
                  .result = result.data(),
                  .result_stride = b.columns});
  return result;
}

// Any bits make a valid block, except in its fp16 scales. So each 16-bit word is made a number of a magnitude from 0.5 to 2.
// MXFP4 has an exponent in each block's first byte instead.
std::vector<std::uint16_t> sample_blocks(GgmlType type, std::int64_t bytes) {
  constexpr std::uint16_t kRandomBits = 0x87ff;
  constexpr std::uint16_t kOneHalf = 0x3800;
  std::vector<std::uint16_t> words(bytes / 2);
  for (std::size_t i = 0; i < words.size(); ++i) {
    words[i] = (philox(/*key=*/0, i)[0] & kRandomBits) | kOneHalf;
  }
  auto* first = reinterpret_cast<std::uint8_t*>(words.data());
  for (std::int64_t i = 0; type == GgmlType::kMXFP4 && i < bytes; i += ggml_block(type).bytes) {
    first[i] = 127 + (first[i] % 3);
  }
  return words;
}

void append_quantized(SampleProducts& products, const QuantizedKernels& kernels, GgmlType type) {
  constexpr std::int64_t kOutputs = QuantizedKernels::kRowMultiple;
  const GgmlBlock block = ggml_block(type);
  const std::int64_t depth = block.elements;
  const std::vector<std::uint16_t> blocks = sample_blocks(type, kOutputs * block.bytes);
  const WeightRows weight{reinterpret_cast<const std::uint8_t*>(blocks.data()), block.bytes, depth};
  std::vector<float> dequantized(kOutputs * depth);
  for (std::int64_t row = 0; row < kOutputs; ++row) {
    weight_kernels(type).unpack_floats(weight.data + (row * weight.stride), 0, depth, &dequantized[row * depth]);
  }
  for (const std::int64_t rows : {1, 5}) {  // a single row has a kernel of its own
    const std::vector<float> x = sample_values(/*key=*/1, rows * depth);
    std::vector<ActivationGroup> groups(x.size() / 32);
    for (std::int64_t row = 0; row < rows; ++row) {
      kernels.quantize(&x[row * depth], depth, &groups[row], rows);
    }
    std::vector<float> found(rows * kOutputs);
    kernels.multiply(weight, 0, kOutputs, groups.data(), rows, found.data(), kOutputs);
    append_scaled(products, found, plain_product(x, dequantized, depth));
  }
}

}  // namespace

double SampleProducts::largest_error() const {
  double largest = 0;
  for (std::size_t i = 0; i < expected.size(); ++i) {
    const double error = std::abs(found[i] - expected[i]);
    if (std::isnan(error)) {
      return std::numeric_limits<double>::infinity();
    }
    largest = std::max(largest, error);
  }
  return largest;
}

SampleProducts gemm_samples(const GemmKernel& kernel) {
  constexpr std::int64_t kTokens = 8;  // a full register tile and a short one, and a single size for oneDNN to compile
  const std::vector<float> x = sample_values(/*key=*/1, kTokens * kPanelColumns);
  std::vector<at::BFloat16> activations(x.begin(), x.end());
  std::vector<float> in_forward = sample_values(/*key=*/2, kPanelColumns * kPanelColumns);
  std::vector<float> in_backward = transposed_square(in_forward, kPanelColumns);
  const std::vector<double> expected = plain_product(x, in_forward, kPanelColumns);
  SampleProducts products;
  for (const MatrixView& b :
       {view_of_values(in_forward, kPanelColumns).transposed(), view_of_values(in_backward, kPanelColumns)}) {
    append_scaled(products, multiply_one_panel(kernel, view_of_values(activations, kPanelColumns), b), expected);
  }
  return products;
}

SampleProducts quantized_samples(bool allows_vnni) {
  SampleProducts products;
  for (const GgmlType type : {GgmlType::kQ4_0, GgmlType::kQ4_1, GgmlType::kQ5_0, GgmlType::kQ5_1, GgmlType::kQ8_0,
                              GgmlType::kQ4_K, GgmlType::kQ5_K, GgmlType::kQ6_K, GgmlType::kMXFP4}) {
    if (const QuantizedKernels* kernels = quantized_kernels(type, allows_vnni)) {
      append_quantized(products, *kernels, type);
    }
  }
  return products;
}

}  // namespace rhea::ops::cpu
