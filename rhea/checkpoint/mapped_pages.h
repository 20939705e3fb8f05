// Reading a checkpoint without keeping its files in the process's memory, beside the state that they fill.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace rhea {

class MappedFile;

// Returns the checksum of a file, with a few megabytes of it in memory at a time.
std::uint64_t xxh64_of_file(const MappedFile& file);

// Unmaps the pages behind a tensor from SafetensorsFile::view(). It stays readable, and they stay in the page cache for other
// ranks.
void unmap_pages(const at::Tensor& view);

// Does so for a tensor of unknown origin, whose memory unmap_pages() could destroy: only for those parts that lie in a file that
// was mapped read-only when this was constructed. A stack of experts has many.
class PageUnmapper {
 public:
  PageUnmapper();

  void operator()(const at::Tensor& tensor) const;

 private:
  using Range = std::pair<std::uintptr_t, std::uintptr_t>;

  std::shared_ptr<std::vector<Range>> ranges_ = std::make_shared<std::vector<Range>>();  // each packed weight holds a copy
};

}  // namespace rhea
