#include "rhea/metrics/append_file.h"

#include "rhea/core/error.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace rhea {

AppendFile::AppendFile(std::filesystem::path path)
    : path_(std::move(path)), file_(open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)) {
  if (!file_) {
    fail("{}: cannot write: {}", path_.string(), std::strerror(errno));
  }
}

void AppendFile::append(std::string_view bytes) {
  const off_t size = lseek(file_.get(), 0, SEEK_END);
  while (!bytes.empty()) {
    const ssize_t count = ::write(file_.get(), bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) {
      continue;
    }
    if (count < 0) {
      const int error = errno;
      [[maybe_unused]] const int cut = ftruncate(file_.get(), size);
      fail("{}: cannot write: {}{}", path_.string(), std::strerror(error),
           error == ENOSPC || error == EDQUOT ? " (the disk is full: free space, then resume the run)" : "");
    }
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

}  // namespace rhea
