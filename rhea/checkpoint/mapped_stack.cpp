#include "rhea/checkpoint/mapped_stack.h"

#include "rhea/core/error.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <vector>

namespace rhea {
namespace {

// Maps privately, so that writing to a page copies it. Without an address, the memory is anonymous.
std::byte* map_pages(std::byte* address, std::size_t bytes, int descriptor, std::uint64_t offset) {
  const int flags = MAP_PRIVATE | MAP_NORESERVE | (address == nullptr ? MAP_ANONYMOUS : MAP_FIXED);
  void* mapped = mmap(address, bytes, PROT_READ | PROT_WRITE, flags, descriptor, static_cast<off_t>(offset));
  if (mapped == MAP_FAILED) {
    const int error = errno;
    fail("cannot map the model's experts: {}{}", std::generic_category().message(error),
         error == ENOMEM ? ". Each needs three of the mappings that sysctl vm.max_map_count allows" : "");
  }
  return static_cast<std::byte*>(mapped);
}

// Copying from a mapping of the file would also map the pages around each head.
void read_head(const StackSlice& slice, std::byte* to, std::size_t bytes) {
  for (std::size_t done = 0; done < bytes;) {
    const ssize_t count = pread(slice.descriptor, to + done, bytes - done, static_cast<off_t>(slice.offset + done));
    if (count <= 0) {
      fail("cannot read the model's experts: {}", count < 0 ? std::generic_category().message(errno) : "the file has shrunk");
    }
    done += static_cast<std::size_t>(count);
  }
}

// Returns for each slice where in a page the stack must begin for that slice to be mapped.
std::vector<std::size_t> required_starts(std::span<const StackSlice> slices, std::size_t bytes, std::size_t page) {
  std::vector<std::size_t> starts;
  for (std::size_t i = 0; i < slices.size(); ++i) {
    starts.push_back((slices[i].offset + page - (i * bytes % page)) % page);
  }
  return starts;
}

}  // namespace

std::shared_ptr<const std::byte> map_stack(std::span<const StackSlice> slices, std::size_t bytes, std::size_t alignment) {
  const auto page = static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
  const std::vector<std::size_t> starts = required_starts(slices, bytes, page);
  const std::size_t commonest =
      std::ranges::max(starts, {}, [&](std::size_t start) { return std::ranges::count(starts, start); });
  const std::size_t start = commonest / alignment * alignment, total = start + (slices.size() * bytes) + 1;
  const std::shared_ptr<std::byte> region(map_pages(nullptr, total, -1, 0), [total](std::byte* pages) { munmap(pages, total); });

  for (std::size_t i = 0; i < slices.size(); ++i) {
    // The head completes the last page of the slice before.
    const std::size_t begin = start + (i * bytes);
    const std::size_t head = starts[i] == start ? std::min(bytes, (page - (begin % page)) % page) : bytes;
    read_head(slices[i], region.get() + begin, head);
    if (head < bytes) {
      map_pages(region.get() + begin + head, bytes - head, slices[i].descriptor, slices[i].offset + head);
    }
  }
  mprotect(region.get(), total, PROT_READ);
  return {region, region.get() + start};
}

}  // namespace rhea
