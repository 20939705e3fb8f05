#include "rhea/core/permissions.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <set>
#include <system_error>

namespace rhea {
namespace {

namespace fs = std::filesystem;

struct stat status_of_entry(const fs::path& path) {
  struct stat status = {};
  retry_storage([&] {
    if (stat(path.c_str(), &status) != 0) {
      const int code = errno;
      fail_io(code, fmt::format("{}: cannot read its permissions: {}", path.string(), std::generic_category().message(code)));
    }
  });
  return status;
}

// The users beside the owner who can read all the paths that were added.
class Audience {
 public:
  void add(const fs::path& path) {
    add_entry(path);
    const fs::path folder =
        fs::is_symlink(path) || fs::is_directory(path) ? fs::canonical(path).parent_path() : path.parent_path();
    if (!folders_.insert(folder).second) {
      return;
    }
    for (fs::path above = fs::canonical(folder / "."); above.has_relative_path(); above = above.parent_path()) {
      add_entry(above);
    }
  }

  [[nodiscard]] bool is_everyone() const { return is_everyone_; }
  [[nodiscard]] bool has_group(gid_t group) const { return is_everyone_ || group_ == group; }

  [[nodiscard]] bool includes(const Audience& other) const {
    return is_everyone_ || (!other.is_everyone_ && (!other.group_ || other.group_ == group_));
  }

 private:
  void add_entry(const fs::path& path) {
    const struct stat status = status_of_entry(path);
    const bool is_folder = S_ISDIR(status.st_mode);
    if ((status.st_mode & (is_folder ? S_IXOTH : S_IROTH)) != 0) {
      return;
    }
    const bool keeps_group = (status.st_mode & (is_folder ? S_IXGRP : S_IRGRP)) != 0 && has_group(status.st_gid);
    group_ = keeps_group ? std::optional(status.st_gid) : std::nullopt;
    is_everyone_ = false;
  }

  bool is_everyone_ = true;
  std::optional<gid_t> group_;
  std::set<fs::path> folders_;
};

}  // namespace

void limit_readers(const fs::path& output, std::span<const fs::path> inputs) {
  Audience allowed;
  for (const fs::path& input : inputs) {
    allowed.add(input);
  }
  if (allowed.is_everyone()) {
    return;
  }
  Audience present;
  present.add(output);
  if (allowed.includes(present)) {
    return;
  }
  const struct stat status = status_of_entry(output);
  if ((status.st_mode & S_ISVTX) != 0 || (status.st_uid != geteuid() && geteuid() != 0)) {
    fail_usage("{} is open to users who cannot read the data, and is not yours alone. Name a new folder instead",
               output.string());
  }
  const mode_t withheld = allowed.has_group(status.st_gid) ? S_IRWXO : S_IRWXG | S_IRWXO;
  if (chmod(output.c_str(), status.st_mode & ALLPERMS & ~withheld) != 0) {
    log_warning("the file system of {} keeps no permissions, so its mount decides who can read it", output.string());
  }
}

}  // namespace rhea
