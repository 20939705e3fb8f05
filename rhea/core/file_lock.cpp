#include "rhea/core/file_lock.h"

#include "rhea/core/error.h"
#include "rhea/core/host_name.h"
#include "rhea/core/lease_lock.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstring>
#include <fstream>
#include <mutex>
#include <string>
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

// False if the file was removed since it was opened: a lock on it keeps nobody out. NFS reports that as ESTALE.
bool is_at(const std::filesystem::path& path, const Descriptor& file) {
  bool is_there = false;
  retry_storage([&] {
    struct stat opened{}, present{};
    const bool has_status = fstat(file.get(), &opened) == 0 && stat(path.c_str(), &present) == 0;
    if (const int code = errno; !has_status && code != ESTALE && is_storage_fault(code)) {
      fail_io(code, fmt::format("{}: cannot lock: {}", path.string(), std::strerror(code)));
    }
    is_there = has_status && opened.st_ino == present.st_ino;
  });
  return is_there;
}

namespace fs = std::filesystem;

constexpr std::chrono::seconds kLeaseRenewal{5}, kLeaseExpiry{60};

struct LeaseHolder {
  std::string host;  // with the pid namespace: containers may share a host name
  pid_t pid = 0;
  bool operator==(const LeaseHolder&) const = default;
};

LeaseHolder this_lease_holder() {
  std::error_code ignored;
  return {fmt::format("{}/{}", host_name(), fs::read_symlink("/proc/self/ns/pid", ignored).string()), getpid()};
}

LeaseHolder read_lease_holder(const fs::path& lease) {
  LeaseHolder holder;
  std::ifstream(lease) >> holder.pid >> holder.host;
  return holder;
}

// Reads the time by touching `clock_file`, because the file server's clock may differ from this host's.
bool has_expired(const fs::path& path, const fs::path& clock_file) {
  struct stat now{}, touched{};
  return utimensat(AT_FDCWD, clock_file.c_str(), nullptr, 0) == 0 && stat(clock_file.c_str(), &now) == 0 &&
         stat(path.c_str(), &touched) == 0 && now.st_mtime - touched.st_mtime > kLeaseExpiry.count();
}

bool is_abandoned(const fs::path& lease, const fs::path& clock_file) {
  const LeaseHolder holder = read_lease_holder(lease);
  const bool has_ended = holder.host == this_lease_holder().host && holder.pid > 0 && kill(holder.pid, 0) != 0 && errno == ESRCH;
  return has_ended || has_expired(lease, clock_file);
}

// Checks again under a guard, or a second waiter could remove the lease that the first has just created.
void remove_if_abandoned(const fs::path& lease, const fs::path& clock_file) {
  if (!is_abandoned(lease, clock_file)) {
    return;
  }
  const fs::path guard = fs::path(lease) += ".takeover";
  std::error_code ignored;
  if (has_expired(guard, clock_file)) {
    fs::remove(guard, ignored);
  }
  if (!fs::create_directory(guard, ignored)) {
    return;
  }
  if (is_abandoned(lease, clock_file)) {
    fs::remove(lease, ignored);
  }
  fs::remove(guard, ignored);
}

void renew_lease(const std::stop_token& stop, int file) {
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  while (!stopped.wait_for(lock, stop, kLeaseRenewal, [&] { return stop.stop_requested(); })) {
    futimens(file, nullptr);
  }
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

std::unique_ptr<LeaseLock> LeaseLock::try_lock(const fs::path& path) {
  const fs::path lease = fs::path(path) += ".lease";
  remove_if_abandoned(lease, path);
  Descriptor file(open(lease.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644));
  if (!file && errno == EEXIST) {
    return nullptr;
  }
  if (!file) {
    fail("{}: cannot lock: {}", lease.string(), std::strerror(errno));
  }
  const LeaseHolder self = this_lease_holder();
  const std::string text = fmt::format("{} {}\n", self.pid, self.host);
  if (write(file.get(), text.data(), text.size()) != std::ssize(text)) {
    const int error = errno;
    unlink(lease.c_str());
    fail("{}: cannot lock: {}", lease.string(), std::strerror(error));
  }
  return std::unique_ptr<LeaseLock>(new LeaseLock(lease, std::move(file)));
}

LeaseLock::LeaseLock(fs::path lease, Descriptor file)
    : lease_(std::move(lease)), file_(std::move(file)), heartbeat_(renew_lease, file_.get()) {}

LeaseLock::~LeaseLock() {
  if (read_lease_holder(lease_) == this_lease_holder()) {  // a suspended process may have lost its lease
    unlink(lease_.c_str());
  }
}

}  // namespace rhea
