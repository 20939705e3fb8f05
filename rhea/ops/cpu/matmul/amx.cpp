#include "rhea/ops/cpu/matmul/amx.h"

#include <ATen/native/CPUBlas.h>
#include <c10/util/ScopeExit.h>

#include <bit>

namespace rhea::ops::cpu {
namespace {

// Returns a multiple of 32, or else the largest power of two, up to `left`. So few sizes occur: oneDNN compiles and keeps a
// kernel for each, and the number of tokens changes with every step.
std::int64_t next_onednn_size(std::int64_t left) {
  constexpr std::int64_t kMultiple = 32;
  if (left >= kMultiple) {
    return left / kMultiple * kMultiple;
  }
  return static_cast<std::int64_t>(std::bit_floor(static_cast<std::uint64_t>(left)));
}

template <class Left, class Right, class Sum>
void add_with_onednn(const PanelProduct& product, std::int64_t first, std::int64_t end, const RowSums& sums) {
  constexpr std::int64_t kPerWord = sizeof(Word) / sizeof(Left);
  const std::int64_t stride = product.row_bytes / std::int64_t{sizeof(Left)};
  for (std::int64_t row = 0; row < sums.rows; row += next_onednn_size(sums.rows - row)) {
    const auto* left = reinterpret_cast<const Left*>(product.rows) + ((sums.row + row) * stride);
    auto* to = reinterpret_cast<Sum*>(sums.sums) + (row * kPanelColumns);
    for (std::int64_t word = first; word < end; word += next_onednn_size(end - word)) {
      const auto* right = reinterpret_cast<const Right*>(product.panel + (word * product.width));
      at::native::cpublas::brgemm(next_onednn_size(sums.rows - row), sums.columns, kPerWord * next_onednn_size(end - word),
                                  stride, product.width, kPanelColumns, /*add_C=*/true, left + (kPerWord * word), right, to);
    }
  }
}

}  // namespace

void add_in_amx(MatmulFormat format, const PanelProduct& product, std::int64_t first, std::int64_t words, const RowSums& sums) {
  const auto release = c10::make_scope_exit([] { at::native::cpublas::brgemm_release(); });
  if (format == MatmulFormat::kInt8) {
    add_with_onednn<std::uint8_t, std::int8_t, std::int32_t>(product, first, first + words, sums);
  } else {
    add_with_onednn<at::BFloat16, at::BFloat16, float>(product, first, first + words, sums);
  }
}

}  // namespace rhea::ops::cpu
