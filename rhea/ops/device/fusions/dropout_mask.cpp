#include "rhea/ops/device/fusions/dropout_mask.h"

#include "rhea/core/error.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/random_bits.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/tensor.h>

#include <vector>

namespace rhea::ops {
namespace {

constexpr const char* kDropoutSource =
#include "fusion_text/dropout.inc"
    ;

// An element is dropped if its hash, as a signed number, is below this.
std::int32_t drop_limit(const Dropout& options) {
  return static_cast<std::int32_t>((options.probability - 0.5) * 0x1p32);
}

at::Tensor dropout_mask(const at::Tensor& x, const Dropout& options) {
  std::vector<std::int32_t> halves;
  for (const std::uint64_t key : options.row_keys) {
    halves.insert(halves.end(), {static_cast<std::int32_t>(key), static_cast<std::int32_t>(key >> 32)});
  }
  const at::Tensor keys = to_device(at::tensor(halves, at::kInt).view({-1, 2}), x.device());
  const at::Tensor bits = at::arange(x.numel() / x.size(0), keys.options()).add(keys.narrow(1, 0, 1));
  return to_random_bits(bits, keys.narrow(1, 1, 1)).lt(drop_limit(options)).view(x.sizes());
}

bool has_whole_words(const at::Tensor& x) {
  const std::int64_t per_word = 4 / x.element_size();
  return x.dim() > 1 && x.numel() > 0 && x.size(-1) % per_word == 0 && x.storage_offset() % per_word == 0;
}

// An element's index is that of its token plus its column, so no index tensor has the size of x.
at::Tensor zero_dropped_fused(const at::Tensor& x, const Dropout& options) {
  const std::int64_t rows = x.size(0);
  const std::int64_t width = x.size(-1);
  const std::int64_t per_word = 4 / x.element_size();
  const at::Tensor words = x.contiguous().view({-1}).view(at::kInt).view({rows, -1, width / per_word});
  const std::int64_t tokens = words.size(1);
  std::vector<std::int32_t> indices;
  for (const std::uint64_t key : options.row_keys) {
    for (std::int64_t token = 0; token < tokens; ++token) {
      indices.push_back(static_cast<std::int32_t>(key + token * width));
    }
  }
  for (std::int64_t column = 0; column < width; column += per_word) {
    indices.push_back(static_cast<std::int32_t>(column));
  }
  for (const std::uint64_t key : options.row_keys) {
    indices.push_back(static_cast<std::int32_t>(key >> 32));
  }
  const auto parts = to_device(at::tensor(indices, at::kInt), x.device()).split_with_sizes({rows * tokens, words.size(2), rows});
  const std::vector inputs = {words, parts[0].view({rows, tokens, 1}), parts[1], parts[2].view({rows, 1, 1})};
  const at::Tensor kept = launch_fused(kDropoutSource, "zero_dropped", 1, inputs, {drop_limit(options), per_word == 2})[0];
  return kept.reshape({-1}).view(x.scalar_type()).view(x.sizes());
}

at::Tensor apply_mask(const at::Tensor& x, const Dropout& options, bool is_fused) {
  return is_fused ? zero_dropped_fused(x, options) : x.masked_fill(dropout_mask(x, options), 0);
}

at::Tensor dropout_example(const at::TensorOptions& options, bool is_fused) {
  const Dropout dropout{.probability = 0.3, .row_keys = {0x0123456789ABCDEF, ~std::uint64_t{99}}};
  return apply_mask(check_values("x", {2, 37, 66}).to(options), dropout, is_fused);
}

}  // namespace

const Fusion kDropoutFusion{.name = "dropout", .run_example = dropout_example, .tolerance = 0};

void check_row_keys(const at::Tensor& x, const Dropout& options) {
  if (x.dim() == 0 || x.size(0) != std::ssize(options.row_keys)) {
    fail("dropout: there are keys for {} rows, but x has {}", options.row_keys.size(), x.dim() == 0 ? 0 : x.size(0));
  }
}

at::Tensor zero_dropped(const at::Tensor& x, const Dropout& options) {
  check_row_keys(x, options);
  return apply_mask(x, options, can_fuse(kDropoutFusion, x.options()) && has_whole_words(x));
}

}  // namespace rhea::ops
