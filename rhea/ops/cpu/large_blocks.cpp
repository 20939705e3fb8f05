#include "rhea/ops/cpu/large_blocks.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>

namespace rhea::ops::cpu {
namespace {

constexpr std::size_t kBlockStep = 1 << 12, kRegionStep = 1 << 20;

std::size_t rounded_up(std::size_t bytes, std::size_t step) {
  return (bytes + step - 1) / step * step;
}

}  // namespace

void* LargeBlocks::allocate(std::size_t bytes) {
  if (bytes > SIZE_MAX / 2) {
    return nullptr;
  }
  bytes = rounded_up(bytes, kBlockStep);
  const std::lock_guard lock(mutex_);
  auto hole = highest_hole(bytes);
  if (hole == holes_.end()) {
    if (!grow(bytes)) {
      return nullptr;
    }
    hole = highest_hole(bytes);
  }
  // The upper end, so that what is left grows with the memory below it.
  hole->second -= bytes;
  const std::uintptr_t address = hole->first + hole->second;
  if (hole->second == 0) {
    holes_.erase(hole);
  }
  taken_.emplace(address, bytes);
  return reinterpret_cast<void*>(address);  // NOLINT(performance-no-int-to-ptr)
}

void LargeBlocks::release(void* block) {
  if (block == nullptr) {
    return;
  }
  const std::lock_guard lock(mutex_);
  const auto taken = taken_.find(reinterpret_cast<std::uintptr_t>(block));
  add_hole(taken->first, taken->second);
  taken_.erase(taken);
}

std::size_t LargeBlocks::allocated() const {
  const std::lock_guard lock(mutex_);
  std::size_t sum = 0;
  for (const auto& [address, bytes] : taken_) {
    sum += bytes;
  }
  return sum;
}

void LargeBlocks::trim() {
  const auto page = static_cast<std::size_t>(sysconf(_SC_PAGESIZE));  // may be larger than kBlockStep
  const std::lock_guard lock(mutex_);
  for (const auto& [address, bytes] : holes_) {
    const std::uintptr_t begin = rounded_up(address, page);
    const std::uintptr_t end = (address + bytes) / page * page;
    if (begin < end) {
      madvise(reinterpret_cast<void*>(begin), end - begin, MADV_DONTNEED);  // NOLINT(performance-no-int-to-ptr)
    }
  }
}

// Far from where memory grows. For the blocks of a training step this wastes less than the smallest hole: 2 % instead of 6 %.
LargeBlocks::Blocks::iterator LargeBlocks::highest_hole(std::size_t bytes) {
  const auto found = std::find_if(holes_.rbegin(), holes_.rend(), [bytes](const auto& hole) { return hole.second >= bytes; });
  return found == holes_.rend() ? holes_.end() : std::prev(found.base());
}

// Makes a hole of so many bytes, if it can from the one at the bottom.
bool LargeBlocks::grow(std::size_t bytes) {
  const auto lowest = holes_.find(bottom_);
  const std::size_t missing = rounded_up(bytes - (lowest == holes_.end() ? 0 : lowest->second), kRegionStep);
  const auto map = [](std::uintptr_t wish, std::size_t size) {
    void* const hint = reinterpret_cast<void*>(wish);  // NOLINT(performance-no-int-to-ptr)
    void* const region = mmap(hint, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return region == MAP_FAILED ? 0 : reinterpret_cast<std::uintptr_t>(region);
  };
  std::uintptr_t region = map(bottom_ > missing ? bottom_ - missing : 0, missing);
  std::size_t size = missing;
  if (region != 0 && region + missing != bottom_ && missing < bytes) {  // something else is there
    munmap(reinterpret_cast<void*>(region), missing);                   // NOLINT(performance-no-int-to-ptr)
    size = rounded_up(bytes, kRegionStep);
    region = map(0, size);
  }
  if (region == 0) {
    return false;
  }
  bottom_ = region;
  add_hole(region, size);
  return true;
}

void LargeBlocks::add_hole(std::uintptr_t address, std::size_t bytes) {
  auto hole = holes_.emplace(address, bytes).first;
  if (const auto next = std::next(hole); next != holes_.end() && address + bytes == next->first) {
    hole->second += next->second;
    holes_.erase(next);
  }
  if (hole == holes_.begin()) {
    return;
  }
  if (const auto previous = std::prev(hole); previous->first + previous->second == address) {
    previous->second += hole->second;
    holes_.erase(hole);
  }
}

}  // namespace rhea::ops::cpu
