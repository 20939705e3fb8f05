#include "rhea/distributed/machine_locks.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <thread>

namespace rhea {
namespace {

// Not a FileLock, whose lease could outlive a killed replica, and whose wait ends in an exception when a run saves in order to
// stop.
Descriptor open_machine_lock(const std::string& name) {
  std::error_code no_folder;
  const auto path = std::filesystem::temp_directory_path(no_folder) / fmt::format("rhea-{}-{}.lock", ::getuid(), name);
  if (no_folder) {
    return {};
  }
  return Descriptor(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));  // NOLINT(*-vararg)
}

// Returns false only if another process holds it.
bool try_machine_lock(const Descriptor& file) {
  return !file || ::flock(file.get(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

}  // namespace

int claim_first_free_gpu(const std::vector<std::string>& names) {
  for (int i = 0; i < std::ssize(names); ++i) {
    if (Descriptor file = open_machine_lock("gpu-" + names[i]); try_machine_lock(file)) {
      file.release();  // stays open, and so locked
      return i;
    }
  }
  return -1;
}

Descriptor lock_host_memory() {
  Descriptor file = open_machine_lock("host-memory");
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!try_machine_lock(file) && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return file;
}

}  // namespace rhea
