// FileLock's fallback on file systems without flock(), such as some Lustre, NFS and FUSE mounts.
//
// The holder creates PATH.lease exclusively and keeps touching it. A lease is taken over at once if its process ran on this host
// and has ended, and otherwise after a minute without a touch.
#pragma once

#include "rhea/core/descriptor.h"

#include <filesystem>
#include <memory>
#include <thread>

namespace rhea {

class LeaseLock {
 public:
  // `path` is an existing, writable lock file. Returns null if the lease is held. Throws Error if it cannot be created.
  static std::unique_ptr<LeaseLock> try_lock(const std::filesystem::path& path);
  ~LeaseLock();

 private:
  LeaseLock(std::filesystem::path lease, Descriptor file);

  std::filesystem::path lease_;
  Descriptor file_;
  std::jthread heartbeat_;
};

}  // namespace rhea
