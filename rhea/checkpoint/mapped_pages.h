// Reading a checkpoint without keeping its files in the process's memory, beside the state that they fill.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>

namespace rhea {

class MappedFile;

// Returns the checksum of a file, with a few megabytes of it in memory at a time.
std::uint64_t xxh64_of_file(const MappedFile& file);

// Unmaps the pages behind a tensor from SafetensorsFile::view(). It stays readable, and they stay in the page cache for other
// ranks.
void unmap_pages(const at::Tensor& view);

}  // namespace rhea
