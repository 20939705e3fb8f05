// The form in which the folders of gpt-oss hold a layer's experts. Gate and up are one tensor, in which their outputs alternate.
//
//   a matrix            [experts, in, out]
//   a bias              [experts, out]
//   a matrix in MXFP4   NAME_blocks [experts, out, in / 32, 16] and NAME_scales [experts, out, in / 32], both uint8
//
// A byte of these blocks has two neighboring values, whereas a byte of ggml's has two that are 16 apart.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/pretrained/hf/tensor_names.h"
#include "rhea/pretrained/pretrained.h"

#include <string>
#include <vector>

namespace rhea {

// What follows the name of a matrix in MXFP4.
inline constexpr std::string_view kMxfp4Blocks = "_blocks";
inline constexpr std::string_view kMxfp4Scales = "_scales";

// Tells whether config.json has a quantization_config for MXFP4.
bool declares_mxfp4(const JsonView& config);

// Returns a copy of our part of their matrix or bias. A tensor of another shape than expected comes back whole.
at::Tensor from_interleaved(const at::Tensor& theirs, const TensorRule& rule);

// Returns our part of a matrix in MXFP4 as ggml's blocks, [experts, out, bytes of a row]. Throws Error unless both
// tensors have the expected shapes.
at::Tensor from_interleaved_mxfp4(const at::Tensor& blocks, const at::Tensor& scales, const TensorRule& rule);

// Returns their tensor, given the one or two parameters that it holds.
at::Tensor to_interleaved(const std::vector<at::Tensor>& parts, std::int64_t experts);

// Returns the rows of gate and up, one below the other, in the order in which they alternate.
at::Tensor interleaved_order(std::int64_t rows_of_each);

// If a folder has its experts in MXFP4, gives those of a model without weights that type and its size.
void plan_mxfp4_experts(Model& shapes, const Pretrained& source);

}  // namespace rhea
