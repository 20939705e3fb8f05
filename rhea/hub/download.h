// Files of a repository into the cache's blobs.
#pragma once

#include "rhea/core/file_lock.h"
#include "rhea/hub/api.h"

#include <filesystem>
#include <stop_token>
#include <string>
#include <vector>

namespace rhea {

struct BlobDownload {
  RepositoryFile file;
  std::filesystem::path blob;  // where it belongs
  std::filesystem::path lock;  // held meanwhile, as huggingface_hub does
  std::stop_token stop = {};   // ends the download with Stopped
};

// Takes the lock. If that takes long, says that another program does `activity` ("downloads a.json").
std::unique_ptr<FileLock> lock_in_hub_cache(const std::filesystem::path& path, const std::string& activity);

[[noreturn]] void fail_checksum(const RepositoryFile& file);

struct DownloadedRange {
  std::string bytes;
  bool was_ignored = false;  // the server sent the file from its beginning
};

// Downloads the bytes [begin, end) of a file, with retries.
DownloadedRange download_range(HubApi& api, const std::string& commit, const RepositoryFile& file, std::uint64_t begin,
                               std::uint64_t end, const std::stop_token& stop = {});

// Downloads them one after the other, and says how far it is. Each is complete and has the right checksum, or is absent; what has
// arrived of it stays beside it (.incomplete), and the next download begins there.
void download_blobs(HubApi& api, const std::string& commit, const std::string& name, const std::vector<BlobDownload>& downloads);

// The same for one file, without a word: for downloads beside a training loop.
void download_quietly(HubApi& api, const std::string& commit, const BlobDownload& one);

}  // namespace rhea
