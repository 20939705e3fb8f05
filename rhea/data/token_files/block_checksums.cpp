#include "rhea/data/token_files/block_checksums.h"

#include "rhea/core/hash.h"
#include "rhea/core/storage.h"

#include <cerrno>

namespace rhea {
namespace {

constexpr std::size_t kChecksumBlockBytes = std::size_t{64} << 10;

std::int64_t checksum_of_block(std::string_view block) {
  return static_cast<std::int64_t>(xxh64(block));
}

}  // namespace

std::filesystem::path block_checksums_of(const std::filesystem::path& file, ChecksummedFile kind) {
  return file.parent_path() / fmt::format("{}{}.checksums", kind == ChecksummedFile::kShard ? "." : "", file.filename().string());
}

void write_block_checksums(const std::filesystem::path& file, const std::filesystem::path& checksums) {
  retry_storage([&] {
    std::vector<std::int64_t> values;
    read_blocks(file, kChecksumBlockBytes, [&values](std::string_view block) { values.push_back(checksum_of_block(block)); });
    IndexArray::write(checksums, values);
  });
}

BlockVerifier::BlockVerifier(std::filesystem::path file, std::span<const std::byte> contents, ChecksummedFile kind)
    : file_(std::move(file)), contents_(contents), kind_(kind) {}

void BlockVerifier::open() const {
  const std::scoped_lock lock(opening_);
  const std::filesystem::path path = block_checksums_of(file_, kind_);
  if (!is_open_ && path_exists(path)) {
    checksums_ = IndexArray::map(path);
    const std::size_t blocks = (contents_.size() + kChecksumBlockBytes - 1) / kChecksumBlockBytes;
    if (static_cast<std::size_t>(checksums_.size()) != blocks) {
      fail("{}: the file is corrupt: its size does not match its checksums", file_.string());
    }
    is_verified_ = std::vector<std::atomic<bool>>(blocks);
  }
  is_open_ = true;
}

void BlockVerifier::verify_blocks(std::size_t offset, std::size_t bytes) const {
  if (!is_open_) {
    open();
  }
  if (is_verified_.empty()) {
    return;
  }
  const std::string_view text(reinterpret_cast<const char*>(contents_.data()), contents_.size());
  for (std::size_t block = offset / kChecksumBlockBytes; block * kChecksumBlockBytes < offset + bytes; ++block) {
    if (is_verified_[block].load(std::memory_order_relaxed)) {
      continue;
    }
    const std::size_t begin = block * kChecksumBlockBytes;
    if (checksum_of_block(text.substr(begin, kChecksumBlockBytes)) != checksums_[static_cast<std::int64_t>(block)]) {
      fail("{}: the file is corrupt: the block at byte {} has a wrong checksum", file_.string(), begin);
    }
    is_verified_[block].store(true, std::memory_order_relaxed);
  }
}

void BlockVerifier::verify_all() const {
  verify_blocks(0, contents_.size());
}

void BlockVerifier::verify(const void* first, std::size_t bytes) const {
  try {
    verify_blocks(static_cast<const std::byte*>(first) - contents_.data(), bytes);
  } catch (const InputError& error) {
    reject(error.what());
  }
}

void BlockVerifier::reject(std::string_view reason) const {
  std::string remedy;
  if (kind_ == ChecksummedFile::kShard) {
    remedy = fmt::format("Restore it, or remove the folder and run rhea tokenize again. To use the shard as it is, delete {}",
                         block_checksums_of(file_, kind_).string());
  } else {
    std::error_code error;
    std::filesystem::remove(file_, error);
    remedy = fmt::format("{} the same command again to rebuild it", error ? "Remove it and run" : "Run");
  }
  throw PersistentStorageError(fmt::format("{}. {}", reason, remedy), EBADMSG);
}

}  // namespace rhea
