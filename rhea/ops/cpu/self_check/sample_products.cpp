#include "rhea/ops/cpu/self_check/sample_products.h"

#include "rhea/core/random.h"
#include "rhea/ops/cpu/matmul/tiled_gemm.h"
#include "rhea/ops/cpu/quantized_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <numeric>

namespace rhea::ops::cpu {
namespace {

// Zeroed memory that is aligned for any vector.
class SampleBuffer {
 public:
  explicit SampleBuffer(std::int64_t bytes) : lines_(at::divup(bytes, sizeof(Line))) {}

  template <class T>
  T* data() {
    return reinterpret_cast<T*>(lines_.data());
  }

 private:
  struct alignas(64) Line {
    std::array<std::byte, 64> bytes;
  };
  std::vector<Line> lines_;
};

// Returns values in [-1, 1] that `type` holds exactly.
std::vector<float> sample_values(std::uint64_t key, std::int64_t count, GgmlType type) {
  std::vector<float> values(count);
  for (std::int64_t i = 0; i < count; ++i) {
    const auto value = static_cast<float>((2 * uniform(key, i)) - 1);
    values[i] = type == GgmlType::kBF16 ? static_cast<float>(at::BFloat16(value)) : value;
  }
  return values;
}

// A contiguous matrix in fp32 or bf16.
class SampleMatrix {
 public:
  SampleMatrix(const std::vector<float>& values, std::int64_t columns, GgmlType type)
      : size_(std::ssize(values)), columns_(columns), type_(type), buffer_(size_ * ggml_block(type).bytes) {
    if (type == GgmlType::kBF16) {
      std::copy_n(values.data(), size_, buffer_.data<at::BFloat16>());
    } else {
      std::copy_n(values.data(), size_, buffer_.data<float>());
    }
  }

  MatrixView view() {
    return {buffer_.data<std::uint8_t>(), type_, size_ / columns_, columns_, columns_ * ggml_block(type_).bytes};
  }

  std::vector<float> values() {
    std::vector<float> values(size_);
    if (type_ == GgmlType::kBF16) {
      std::copy_n(buffer_.data<at::BFloat16>(), size_, values.data());
    } else {
      std::copy_n(buffer_.data<float>(), size_, values.data());
    }
    return values;
  }

 private:
  std::int64_t size_;
  std::int64_t columns_;
  GgmlType type_;
  SampleBuffer buffer_;
};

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
std::vector<float> multiply_one_tile(const TileKernel& kernel, const MatrixView& a, const MatrixView& b, GgmlType result_type) {
  const GemmPart part{.operands = {.a = a, .b = b}, .depth = a.columns};
  SampleBuffer rows((a.rows + kernel.shape().row_multiple) * kernel.row_bytes(part));
  SampleBuffer panel(kernel.panel_bytes(part));
  SampleMatrix result(std::vector<float>(a.rows * b.columns), b.columns, result_type);
  if (kernel.row_bytes(part) > 0) {
    kernel.pack_rows(part, 0, a.rows, rows.data<std::byte>());
  }
  kernel.pack_panel(part, 0, b.columns, panel.data<std::byte>());
  kernel.multiply(part, {.tile = {0, a.rows, 0, b.columns},
                         .packed_rows = rows.data<std::byte>(),
                         .packed_panel = panel.data<std::byte>(),
                         .result = result.view().data,
                         .result_stride = b.columns,
                         .rounds_to_bfloat16 = result_type == GgmlType::kBF16});
  return result.values();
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
    const std::vector<float> x = sample_values(/*key=*/1, rows * depth, GgmlType::kF32);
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

SampleProducts tile_samples(const TileKernel& kernel, GgmlType operand_type, GgmlType result_type) {
  constexpr std::int64_t kTokens =
      16;  // at least one full register tile of every kernel, and a single size for oneDNN to compile
  constexpr std::int64_t kWidth = 64;
  const std::vector<float> x = sample_values(/*key=*/1, kTokens * kWidth, operand_type);
  const std::vector<float> weight = sample_values(/*key=*/2, kWidth * kWidth, operand_type);
  const std::vector<double> expected = plain_product(x, weight, kWidth);

  SampleMatrix a(x, kWidth, operand_type);
  SampleMatrix in_forward(weight, kWidth, operand_type);
  SampleMatrix in_backward(transposed_square(weight, kWidth), kWidth, operand_type);
  SampleProducts products;
  for (const MatrixView& b : {in_forward.view().transposed(), in_backward.view()}) {
    append_scaled(products, multiply_one_tile(kernel, a.view(), b, result_type), expected);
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
