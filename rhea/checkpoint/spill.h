// Tensors whose memory is a file, so that the kernel can page them out.
#pragma once

#include <ATen/core/Tensor.h>

#include <filesystem>

namespace rhea {

// Internal: returns such a copy on the host. `path` names the file only during the call.
at::Tensor spill_to_file(const at::Tensor& tensor, const std::filesystem::path& path);

}  // namespace rhea
