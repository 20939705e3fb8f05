#include "rhea/checkpoint/mapped_stack.h"

#include "rhea/core/descriptor.h"
#include "rhea/core/error.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <random>
#include <string>
#include <vector>

namespace rhea {
namespace {

class MappedStackTest : public ::testing::Test {
 protected:
  MappedStackTest() {
    std::mt19937 random(1);  // NOLINT(*-msc*,*-random-generator-seed)
    for (char& byte : contents_) {
      byte = static_cast<char>(random());
    }
    overwrite_file(contents_);
  }

  void overwrite_file(const std::string& bytes) const {
    ASSERT_EQ(pwrite(file_.get(), bytes.data(), bytes.size(), 0), std::ssize(bytes));
  }

  [[nodiscard]] std::shared_ptr<const std::byte> stack(const std::vector<std::size_t>& offsets, std::size_t bytes) const {
    std::vector<StackSlice> slices;
    slices.reserve(offsets.size());
    for (const std::size_t offset : offsets) {
      slices.push_back({.descriptor = file_.get(), .offset = offset});
    }
    return map_stack(slices, bytes, /*alignment=*/4);
  }

  std::size_t page_ = sysconf(_SC_PAGESIZE);
  std::string contents_ = std::string((64 * page_) + 12, ' ');
  Descriptor file_{memfd_create("experts", 0)};
};

TEST_F(MappedStackTest, ConcatenatesSlicesOfAnySizeAndOffset) {
  for (const std::size_t bytes : {std::size_t{0}, std::size_t{100}, page_, 3 * page_, (2 * page_) + 40}) {
    for (const std::size_t shift : {0, 2, 12, 40}) {
      const std::vector<std::size_t> offsets = {(20 * page_) + shift, shift, shift + (2 * bytes), 7, contents_.size() - bytes};
      std::string expected;
      for (const std::size_t offset : offsets) {
        expected += contents_.substr(offset, bytes);
      }
      const auto found = stack(offsets, bytes);
      EXPECT_EQ(std::bit_cast<std::uintptr_t>(found.get()) % 4, 0U);
      EXPECT_TRUE(std::memcmp(found.get(), expected.data(), expected.size()) == 0) << bytes << " " << shift;
    }
  }
}

TEST_F(MappedStackTest, FailsWithoutTheFile) {
  const std::vector<StackSlice> slices = {{.descriptor = -1, .offset = 0}};
  EXPECT_THROW(map_stack(slices, 2 * page_, /*alignment=*/4), Error);
}

// Only pages that are the file's own show a later change of the file.
TEST_F(MappedStackTest, CopiesOnlyBoundaryPagesAndTheMisalignedSlices) {
  const std::size_t bytes = 10 * page_;
  const auto found = stack({8, (30 * page_) + 40, 40, (50 * page_) + 40}, bytes);
  overwrite_file(std::string(contents_.size(), '\0'));
  const auto zeros = static_cast<std::size_t>(std::count(found.get(), found.get() + (4 * bytes), std::byte{0}));
  EXPECT_GE(zeros, 3 * (bytes - page_));
  EXPECT_LT(zeros, 3 * bytes);
}

}  // namespace
}  // namespace rhea
