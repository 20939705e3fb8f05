#include "rhea/checkpoint/mapped_pages.h"

#include "rhea/core/files.h"
#include "rhea/core/hash.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <fstream>

namespace rhea {
namespace {

// Only for a read-only mapping of a file: other memory would lose its contents.
void unmap_range(const void* data, std::size_t bytes) {
  const auto page = static_cast<std::uintptr_t>(sysconf(_SC_PAGESIZE));
  const auto begin = std::bit_cast<std::uintptr_t>(data);
  madvise(std::bit_cast<void*>(begin / page * page), bytes + (begin % page), MADV_DONTNEED);
}

}  // namespace

std::uint64_t xxh64_of_file(const MappedFile& file) {
  constexpr std::size_t kPieceBytes = std::size_t{16} << 20;
  const auto bytes = file.bytes();
  Xxh64 hash;
  for (std::size_t begin = 0; begin < bytes.size(); begin += kPieceBytes) {
    const auto piece = bytes.subspan(begin, std::min(kPieceBytes, bytes.size() - begin));
    hash.update(piece.data(), piece.size());
    unmap_range(piece.data(), piece.size());
  }
  return hash.digest();
}

void unmap_pages(const at::Tensor& view) {
  const bool is_copy = view.storage().resizable();
  if (!is_copy) {
    unmap_range(view.const_data_ptr(), view.nbytes());
  }
}

PageUnmapper::PageUnmapper() {
  std::ifstream maps("/proc/self/maps");
  std::uintptr_t begin = 0;
  std::uintptr_t end = 0;
  char dash = 0;
  for (std::string rest; maps >> std::hex >> begin >> dash >> end && std::getline(maps, rest);) {
    if (rest.starts_with(" r--") && rest.find('/') != std::string::npos) {
      ranges_->emplace_back(begin, end);
    }
  }
}

// The last page of a mapping stays, because map_stack() has written the beginning of the next expert into it.
void PageUnmapper::operator()(const at::Tensor& tensor) const {
  if (!tensor.is_cpu() || tensor.storage().resizable() || !tensor.is_contiguous()) {
    return;
  }
  const auto page = static_cast<std::uintptr_t>(sysconf(_SC_PAGESIZE));
  const auto begin = std::bit_cast<std::uintptr_t>(tensor.const_data_ptr());
  const std::uintptr_t end = begin + tensor.nbytes();
  auto range = std::ranges::upper_bound(*ranges_, begin, {}, [](const auto& each) { return each.second; });
  for (; range != ranges_->end() && range->first < end; ++range) {
    const std::uintptr_t first = std::max(begin, range->first);
    if (const std::uintptr_t last = std::min(end, range->second - page); first < last) {
      unmap_range(std::bit_cast<const void*>(first), last - first);
    }
  }
}

}  // namespace rhea
