// Reading a checkpoint without keeping its files in the process's memory, beside the state that they fill.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace rhea {

class MappedFile;

// Returns the checksum of a file, with a few megabytes of it in memory at a time.
std::uint64_t xxh64_of_file(const MappedFile& file);

// Unmaps the pages behind a tensor from SafetensorsFile::view(). It stays readable, and they stay in the page cache for other
// ranks.
void unmap_pages(const at::Tensor& view);

// The files that the process has mapped read-only. For tensors of unknown origin, whose memory unmap_pages() could destroy.
class ReadOnlyMappings {
 public:
  ReadOnlyMappings();

  // Does unmap_pages() for those parts of a tensor that lie in them. A stack of experts has many.
  void unmap(const at::Tensor& tensor) const;

 private:
  std::vector<std::pair<std::uintptr_t, std::uintptr_t>> ranges_;
};

// Returns ReadOnlyMappings::unmap() for the files that are mapped now.
std::function<void(const at::Tensor&)> unmapper_of_files();

}  // namespace rhea
