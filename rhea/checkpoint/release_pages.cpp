#include "rhea/checkpoint/release_pages.h"

#include "rhea/core/system_calls.h"

#include <sys/mman.h>
#include <unistd.h>

#include <bit>

namespace rhea {

void release_pages(const at::Tensor& tensor) {
  if (tensor.storage().resizable() || !tensor.is_contiguous()) {
    return;  // ordinary memory, which is freed with the tensor
  }
  const auto page = static_cast<std::uintptr_t>(sysconf(_SC_PAGESIZE));
  const auto begin = std::bit_cast<std::uintptr_t>(tensor.const_data_ptr());
  madvise(std::bit_cast<void*>(begin / page * page), tensor.nbytes() + (begin % page), kMadvisePageOut);  // only a hint
}

}  // namespace rhea
