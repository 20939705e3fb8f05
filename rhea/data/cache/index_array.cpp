#include "rhea/data/cache/index_array.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

struct IndexBlock {
  static constexpr std::int64_t kNumbers = 511;
  std::array<std::int64_t, kNumbers> numbers{};
  std::uint64_t checksum = 0;
};
static_assert(sizeof(IndexBlock) == 4096);

std::int64_t index_blocks_for(std::int64_t size) {
  return (size / IndexBlock::kNumbers) + 1;
}

std::span<const IndexBlock> index_blocks_of(const MappedFile& file) {
  return {reinterpret_cast<const IndexBlock*>(file.bytes().data()), file.bytes().size() / sizeof(IndexBlock)};
}

// Covers the block's place too, so that a truncated or renamed file fails.
std::uint64_t block_checksum(const IndexBlock& block, const std::filesystem::path& path, std::int64_t number,
                             std::int64_t count) {
  const std::string place = fmt::format("{} {} {}", path.filename().string(), number, count);
  return xxh64({reinterpret_cast<const char*>(block.numbers.data()), sizeof(block.numbers)}) ^ xxh64(place);
}

bool is_intact(std::span<const IndexBlock> blocks, std::int64_t number, const std::filesystem::path& path) {
  return blocks[number].checksum == block_checksum(blocks[number], path, number, std::ssize(blocks));
}

}  // namespace

IndexArray::IndexArray(std::vector<std::int64_t> numbers) : size_(std::ssize(numbers)), numbers_(std::move(numbers)) {}

IndexArray IndexArray::map(const std::filesystem::path& path) {
  IndexArray array;
  array.path_ = path;
  array.file_ = std::make_unique<const MappedFile>(path);
  const auto blocks = index_blocks_of(*array.file_);
  array.size_ = blocks.empty() ? -1 : blocks.back().numbers.back();
  if (array.size_ < 0 || index_blocks_for(array.size_) != std::ssize(blocks) ||
      !is_intact(blocks, std::ssize(blocks) - 1, path)) {
    fail("{}: the index is corrupt", path.string());
  }
  array.is_verified_ = std::vector<std::atomic<bool>>(blocks.size());
  return array;
}

void IndexArray::write(const std::filesystem::path& path, std::span<const std::int64_t> numbers) {
  constexpr std::size_t kBlocksPerWrite = 256;
  const std::int64_t count = index_blocks_for(std::ssize(numbers));
  write_file_atomically(path, [&](FileWriter& file) {
    std::vector<IndexBlock> pending;
    for (std::int64_t number = 0; number < count; ++number) {
      IndexBlock& block = pending.emplace_back();
      const auto rest = numbers.subspan(number * IndexBlock::kNumbers);
      std::copy_n(rest.begin(), std::min(rest.size(), block.numbers.size()), block.numbers.begin());
      const bool is_last = number + 1 == count;
      if (is_last) {
        block.numbers.back() = std::ssize(numbers);
      }
      block.checksum = block_checksum(block, path, number, count);
      if (is_last || pending.size() == kBlocksPerWrite) {
        file.write(pending.data(), pending.size() * sizeof(IndexBlock));
        pending.clear();
      }
    }
  });
}

std::int64_t IndexArray::read(std::int64_t i) const {
  if (i < 0 || i >= size_) {
    fail("{}: the index does not fit the data. Remove it", path_.string());
  }
  const auto blocks = index_blocks_of(*file_);
  const std::int64_t number = i / IndexBlock::kNumbers;
  if (!is_verified_[number].load(std::memory_order_relaxed)) {
    if (!is_intact(blocks, number, path_)) {
      std::error_code error;
      std::filesystem::remove(path_, error);
      fail("{}: the index is corrupt. {} the same command again to rebuild it", path_.string(),
           error ? "Remove it and run" : "Run");
    }
    is_verified_[number].store(true, std::memory_order_relaxed);
  }
  return blocks[number].numbers[i % IndexBlock::kNumbers];
}

}  // namespace rhea
