// Weights in FP8 with a scale for each block of a matrix, as Qwen, DeepSeek and Mistral publish them.
#pragma once

#include "rhea/core/json_view.h"

#include <ATen/core/Tensor.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace rhea {

inline constexpr std::string_view kFp8Scales = "_scale_inv";  // follows the name of the weight

// Rows and columns. Zeros stand for the whole matrix.
using Fp8Block = std::array<std::int64_t, 2>;

// Returns nothing unless the config.json declares such weights.
std::optional<Fp8Block> fp8_block_of(const JsonView& config);

// Returns a matrix or a stack of them in bf16, as transformers computes it. Throws Error naming the tensor if the scales do not
// fit.
at::Tensor expand_fp8(std::string_view name, const at::Tensor& values, const at::Tensor& scales, Fp8Block block);

}  // namespace rhea
