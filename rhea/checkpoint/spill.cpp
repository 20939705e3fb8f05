#include "rhea/checkpoint/spill.h"

#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/files.h"

#include <ATen/ops/from_file.h>

#include <malloc.h>

namespace rhea {

at::Tensor spill_to_file(const at::Tensor& tensor, const std::filesystem::path& path) {
  malloc_trim(0);  // the tensors that were spilled before have left holes, which aligned allocations do not reuse
  const at::Tensor values = tensor.cpu().contiguous();
  write_file(path, {static_cast<const char*>(values.const_data_ptr()), values.nbytes()});
  const at::Tensor mapped = at::from_file(path.string(), /*shared=*/false, values.numel(), values.options());
  std::filesystem::remove(path);
  return mapped.view(values.sizes());
}

at::Tensor spill_beside(const at::Tensor& tensor, const std::filesystem::path& target) {
  const std::filesystem::path folder = begin_folder(target);
  at::Tensor spilled;
  write_or_remove(folder, [&] { spilled = spill_to_file(tensor, folder / "tensor"); });
  std::error_code is_in_use;  // NFS keeps a file while it is mapped
  std::filesystem::remove(folder, is_in_use);
  return spilled;
}

}  // namespace rhea
