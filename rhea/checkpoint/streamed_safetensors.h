// Writing a safetensors file whose tensors are never in memory together. safetensors.cpp defines it.
#pragma once

#include "rhea/checkpoint/safetensors.h"

#include <functional>

namespace rhea {

// As write_safetensors(), but the tensors give only shapes and dtypes, and may be on the meta device. values_of() returns the
// values of each when it is its turn.
FileRecord stream_safetensors(const std::filesystem::path& path, std::vector<NamedTensor> tensors,
                              const std::function<at::Tensor(const NamedTensor&)>& values_of);

}  // namespace rhea
