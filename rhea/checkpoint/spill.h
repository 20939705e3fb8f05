// Tensors whose memory is a file, so that the kernel can page them out.
#pragma once

#include <ATen/core/Tensor.h>

#include <filesystem>

namespace rhea {

// Returns such a copy on the host. `path` names the file only during the call.
at::Tensor spill_to_file(const at::Tensor& tensor, const std::filesystem::path& path);

// Does so in a temporary folder beside `target`, which a later write to `target` removes after a kill.
at::Tensor spill_beside(const at::Tensor& tensor, const std::filesystem::path& target);

// Tells whether the tensor does not own its memory, as one that is mapped from a file.
inline bool is_file_backed(const at::Tensor& tensor) {
  return !tensor.storage().resizable();
}

}  // namespace rhea
