#include "rhea/hub/remote_file.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/hub/download.h"

#include <algorithm>
#include <utility>

namespace rhea {

RemoteFile::RemoteFile(const HubDataset& dataset, const std::filesystem::path& file)
    : name_(parse_dataset_name(dataset.path())),
      settings_(read_hub_settings()),
      api_(name_, settings_),
      commit_(dataset.commit()),
      file_{.path = dataset.repository_path(file), .size = dataset.size(file), .blob_id = dataset.checksum(file)},
      checksum_(file_.etag(), file_.size) {
  if (settings_.is_offline) {
    fail("{}: {} is not in the cache, and HF_HUB_OFFLINE is set: unset it to stream it", name_.text, file_.path);
  }
}

void RemoteFile::read(std::uint64_t offset, std::span<char> out, const std::stop_token& stop) {
  while (!out.empty()) {
    if (offset < block_offset_ || offset >= block_offset_ + block_.size()) {
      fetch_block(offset, stop);
    }
    const std::size_t count = block_.copy(out.data(), out.size(), offset - block_offset_);
    out = out.subspan(count);
    offset += count;
  }
}

void RemoteFile::fetch_block(std::uint64_t offset, const std::stop_token& stop) {
  constexpr std::uint64_t kSmallestBlock = 1 << 20;
  constexpr std::uint64_t kLargestBlock = 16 << 20;  // each request counts against the hub's rate limit
  const std::uint64_t doubled = 2 * block_.size();
  const bool goes_forward = offset >= block_offset_ && offset < block_offset_ + doubled;
  const std::uint64_t size = goes_forward ? std::clamp(doubled, kSmallestBlock, kLargestBlock) : kSmallestBlock;
  DownloadedRange range = download_range(api_, commit_, file_, offset, std::min(offset + size, file_.size), stop);
  if (range.was_ignored && !std::exchange(has_warned_, true)) {
    log_warning("{}: {} ignores range requests, so streaming is slow. Fetch the dataset with `hf download` first", file_.path,
                settings_.endpoint);
  }
  if (offset == hashed_bytes_) {
    checksum_.update(range.bytes);
    hashed_bytes_ += range.bytes.size();
    if (hashed_bytes_ == file_.size && checksum_.finish() != checksum_.expected()) {
      fail_checksum(file_);
    }
  }
  block_ = std::move(range.bytes);
  block_offset_ = offset;
}

}  // namespace rhea
