// Memory for large tensors, apart from everything small.
//
// On the common heap a few bytes that another thread still holds, or keeps back for itself, can lie where a large tensor was and
// split its place in two. Whether that happens depends on how fast messages come, and with it the memory that a run takes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>

namespace rhea::ops::cpu {

// Keeps what is released for the next blocks and returns nothing to the system unless asked. Any thread may call it.
class LargeBlocks {
 public:
  void* allocate(std::size_t bytes);  // aligned to 4 KiB; nullptr if the system has no more
  void release(void* block);          // nothing happens for nullptr
  std::size_t allocated() const;      // bytes
  void trim();                        // gives the memory of released blocks back to the system

 private:
  using Blocks = std::map<std::uintptr_t, std::size_t>;  // address, bytes

  Blocks::iterator highest_hole(std::size_t bytes);
  bool grow(std::size_t bytes);
  void add_hole(std::uintptr_t address, std::size_t bytes);

  mutable std::mutex mutex_;
  Blocks taken_, holes_;
  std::uintptr_t bottom_ = 0;  // of what was mapped last: the next comes below it
};

}  // namespace rhea::ops::cpu
