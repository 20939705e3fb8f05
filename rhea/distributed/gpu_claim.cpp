#include "rhea/distributed/gpu_claim.h"

#include "rhea/core/descriptor.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

namespace rhea {
namespace {

// Not a FileLock, whose lease on a file system without locks would outlive a killed replica.
bool try_to_claim(const std::string& name) {
  std::error_code no_folder;
  const auto path = std::filesystem::temp_directory_path(no_folder) / fmt::format("rhea-{}-gpu-{}.lock", ::getuid(), name);
  if (no_folder) {
    return true;
  }
  Descriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));  // NOLINT(*-vararg)
  if (file && ::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
    return errno != EWOULDBLOCK;
  }
  file.release();  // stays open, and so locked
  return true;
}

}  // namespace

int claim_first_free_gpu(const std::vector<std::string>& names) {
  for (int i = 0; i < std::ssize(names); ++i) {
    if (try_to_claim(names[i])) {
      return i;
    }
  }
  return -1;
}

}  // namespace rhea
