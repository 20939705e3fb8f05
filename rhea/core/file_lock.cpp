#include "rhea/core/file_lock.h"

#include "rhea/core/error.h"
#include "rhea/core/lease_lock.h"
#include "rhea/core/stop_signal.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <thread>

namespace rhea {
namespace {

using Clock = std::chrono::steady_clock;

Descriptor open_lock(const std::filesystem::path& path) {
  Descriptor file(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
  if (!file) {
    fail("{}: cannot open: {}", path.string(), std::strerror(errno));
  }
  return file;
}

// False if the file was removed since it was opened: a lock on it keeps nobody out.
bool is_at(const std::filesystem::path& path, const Descriptor& file) {
  struct stat opened{}, present{};
  return fstat(file.get(), &opened) == 0 && stat(path.c_str(), &present) == 0 && opened.st_ino == present.st_ino;
}

}  // namespace

bool FileLock::try_once(const std::filesystem::path& path) {
  if (flock(file_.get(), LOCK_EX | LOCK_NB) == 0) {
    return true;
  }
  if (errno == ENOSYS || errno == EOPNOTSUPP || errno == ENOLCK) {
    lease_ = LeaseLock::try_lock(path);
    return lease_ != nullptr;
  }
  if (errno != EWOULDBLOCK && errno != EINTR) {
    fail("{}: cannot lock: {}", path.string(), std::strerror(errno));
  }
  return false;
}

// Polls, because flock() would go on waiting after a request to stop.
bool FileLock::lock_until(const std::filesystem::path& path, Clock::time_point deadline) {
  for (;;) {
    while (!try_once(path)) {
      if (Clock::now() >= deadline) {
        return false;
      }
      throw_if_stop_requested();
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    if (lease_ != nullptr || is_at(path, file_)) {
      return true;
    }
    file_ = open_lock(path);
  }
}

FileLock::FileLock(const std::filesystem::path& path) : FileLock(open_lock(path)) {
  lock_until(path, Clock::time_point::max());
}

std::unique_ptr<FileLock> FileLock::try_lock(const std::filesystem::path& path, std::chrono::milliseconds patience) {
  std::unique_ptr<FileLock> lock(new FileLock(open_lock(path)));
  return lock->lock_until(path, Clock::now() + patience) ? std::move(lock) : nullptr;
}

}  // namespace rhea
