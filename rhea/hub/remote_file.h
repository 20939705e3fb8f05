// A dataset's file that is read from the hub with range requests, and never stored.
#pragma once

#include "rhea/hub/api.h"
#include "rhea/hub/checksum.h"
#include "rhea/hub/hub.h"

#include <span>

namespace rhea {

// Reads ahead by 1 to 16 MiB: the longer reads go forward, the more. One thread at a time.
class RemoteFile {
 public:
  // `file` is one of dataset.files(). Throws Error if HF_HUB_OFFLINE is set.
  RemoteFile(const HubDataset& dataset, const std::filesystem::path& file);
  RemoteFile(const RemoteFile&) = delete;
  RemoteFile& operator=(const RemoteFile&) = delete;

  // Fills `out`, which must end within the file. Verifies the checksum once the whole file has been read front to back.
  void read(std::uint64_t offset, std::span<char> out, const std::stop_token& stop);

 private:
  void fetch_block(std::uint64_t offset, const std::stop_token& stop);

  HubName name_;
  HubSettings settings_;
  HubApi api_;
  std::string commit_;
  RepositoryFile file_;
  Checksum checksum_;
  std::uint64_t hashed_bytes_ = 0;
  std::uint64_t block_offset_ = 0;
  std::string block_;
  bool has_warned_ = false;
};

}  // namespace rhea
