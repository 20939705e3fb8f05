#include "rhea/checkpoint/spill.h"

#include "rhea/core/files.h"

#include <ATen/ops/from_file.h>

namespace rhea {

at::Tensor spill_to_file(const at::Tensor& tensor, const std::filesystem::path& path) {
  const at::Tensor values = tensor.cpu().contiguous();
  write_file(path, {static_cast<const char*>(values.const_data_ptr()), values.nbytes()});
  const at::Tensor mapped = at::from_file(path.string(), /*shared=*/false, values.numel(), values.options());
  std::filesystem::remove(path);
  return mapped.view(values.sizes());
}

}  // namespace rhea
