#include "rhea/ops/cpu/prepare_cpu.h"

#include <ATen/ops/empty.h>
#include <c10/core/CPUAllocator.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <new>
#include <vector>

namespace rhea::ops::cpu {
namespace {

at::Tensor bytes(std::int64_t size) {
  return at::empty({size}, at::kByte);
}

TEST(ReusingAllocator, AlignsAsLibtorchDoes) {
  use_reusing_allocator();
  std::vector<at::Tensor> tensors;
  for (std::int64_t size = 1; size < 2000; size += 37) {
    tensors.push_back(bytes(size));
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(tensors.back().data_ptr()) % 64, 0U) << size;
  }
  EXPECT_EQ(bytes(0).numel(), 0);
}

// oneDNN uses this interface for its matmuls on aarch64.
TEST(ReusingAllocator, HasTheRawInterface) {
  use_reusing_allocator();
  c10::Allocator& allocator = *c10::GetCPUAllocator();
  const std::size_t before = allocated_in_large_blocks();
  std::vector<void*> blocks;
  for (std::size_t size = 1; size < 300'000; size += 1 + size / 100) {  // enough small blocks to meet every offset in a page
    blocks.push_back(allocator.raw_allocate(size));
    std::fill_n(static_cast<char*>(blocks.back()), size, 1);
  }
  for (void* block : blocks) {
    allocator.raw_deallocate(block);
  }
  EXPECT_EQ(allocated_in_large_blocks(), before);
}

#ifndef __SANITIZE_ADDRESS__  // whose allocator keeps freed blocks back, and ends the program where there is no memory
// Each freed block lies between two that stay.
TEST(ReusingAllocator, PutsTensorsWhereOthersOfTheirSizeWereFreed) {
  use_reusing_allocator();
  constexpr std::int64_t kSize = 100'000;  // from the heap, with any settings of malloc
  constexpr std::size_t kCount = 64;
  std::vector<at::Tensor> tensors, plugs;  // these fill the room that tests before this one have left
  for (int i = 0; i < 500; ++i) {
    plugs.push_back(bytes(kSize));
  }
  for (std::size_t i = 0; i <= kCount; ++i) {
    tensors.push_back(bytes(kSize));
  }
  std::vector<const void*> freed, taken;  // which take nothing from the heap meanwhile
  freed.reserve(kCount);
  taken.reserve(kCount);
  for (std::size_t i = 1; i < kCount; i += 2) {
    freed.push_back(tensors[i].data_ptr());
    tensors[i] = at::Tensor();
  }
  for (std::size_t i = 1; i < kCount; i += 2) {
    tensors[i] = bytes(kSize);
    taken.push_back(tensors[i].data_ptr());
  }
  std::sort(taken.begin(), taken.end());
  std::sort(freed.begin(), freed.end());
  EXPECT_EQ(taken, freed);
}

TEST(ReusingAllocator, FailsWhereThereIsNoMemory) {
  use_reusing_allocator();
  EXPECT_THROW(bytes(std::int64_t{1} << 60), std::bad_alloc);
}
#endif

}  // namespace
}  // namespace rhea::ops::cpu
