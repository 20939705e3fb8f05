// One process at a time. The lock is released when the object or its process ends, however that happens.
// File systems without flock() get a lease file instead (lease_lock.h).
#pragma once

#include "rhea/core/descriptor.h"

#include <chrono>
#include <filesystem>
#include <memory>

namespace rhea {

class LeaseLock;

class FileLock {
 public:
  // Creates the file, which stays, and waits while another process holds the lock. Throws Stopped when the program is asked to
  // stop meanwhile, and Error if the file cannot be locked at all.
  explicit FileLock(const std::filesystem::path& path);
  // The same, but returns null if another process still holds the lock after `patience`.
  static std::unique_ptr<FileLock> try_lock(const std::filesystem::path& path, std::chrono::milliseconds patience = {});

 private:
  explicit FileLock(Descriptor file) : file_(std::move(file)) {}
  bool lock_until(const std::filesystem::path& path, std::chrono::steady_clock::time_point deadline);
  bool try_once(const std::filesystem::path& path);
  Descriptor file_;
  std::shared_ptr<LeaseLock> lease_;
};

}  // namespace rhea
