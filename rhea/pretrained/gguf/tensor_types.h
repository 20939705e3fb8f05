// The type of a GGUF file, and the type that each of its tensors gets. Q4_K and Q5_K stand for llama.cpp's mixtures Q4_K_M and
// Q5_K_M.
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/pretrained/pretrained.h"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace rhea {

struct GgufFileType {
  GgmlType type;  // of most matrices
  std::string_view name;
  std::uint32_t number;  // general.file_type
};

// Both throw UsageError for a type that Rhea does not write. Names are case-insensitive.
GgufFileType gguf_file_type(GgmlType type);
GgufFileType gguf_file_type(std::string_view name);

constexpr bool is_quantized(GgmlType type) {
  return ggml_block(type).elements != 1;
}

using TensorTypes = std::map<std::string, GgmlType>;  // by parameter name

// Returns the type of each of the model's parameters, other than its adapter's, in a file of this type.
TensorTypes gguf_tensor_types(const Pretrained& source, GgmlType type);

// Tells whether this parameter has an adapter and a base that `type` can hold exactly. Rounded to the nearest value,
// the merged weights would be those of the base.
bool could_round_back(const Model& model, const Parameter& parameter, GgmlType type);

// Gguf_tensor_types() for a loaded model. Experts in MXFP4 that no adapter changes stay so, except in an F32 file.
TensorTypes exported_tensor_types(const Model& model, const Pretrained& source, GgmlType type);

}  // namespace rhea
