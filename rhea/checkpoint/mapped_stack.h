// Maps equally long byte ranges of files next to each other, such as the experts of a layer, without copying them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

namespace rhea {

struct StackSlice {
  int descriptor = -1;
  std::uint64_t offset = 0;
};

// Returns the `bytes` of each slice, concatenated and read-only. Only whole pages can be mapped, so the pages between two slices
// are copied, and so are slices that lie at another offset within their page than most others, as those of a second file do.
// The result is aligned to `alignment`, and outlives the descriptors. Throws Error.
std::shared_ptr<const std::byte> map_stack(std::span<const StackSlice> slices, std::size_t bytes, std::size_t alignment);

}  // namespace rhea
