#include "rhea/core/permissions.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"

#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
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

// A user or a group, by the tag of its ACL entry and its id.
using Grantee = std::pair<int, std::uint32_t>;

// Returns those whom the group's bits of the mode apply to. With an ACL, these bits are only its mask.
std::set<Grantee> grantees_of(const fs::path& path, const struct stat& status) {
  constexpr std::size_t kMostEntries = 1024;
  struct {
    posix_acl_xattr_header header;
    std::array<posix_acl_xattr_entry, kMostEntries> entries;
  } acl = {};
  if (getxattr(path.c_str(), "system.posix_acl_access", &acl, sizeof acl) <= 0) {
    return {{ACL_GROUP, status.st_gid}};
  }
  std::set<Grantee> grantees;
  for (const posix_acl_xattr_entry& entry : acl.entries) {
    const bool has_access = (entry.e_perm & (S_ISDIR(status.st_mode) ? ACL_EXECUTE : ACL_READ)) != 0;
    if (has_access && entry.e_tag == ACL_GROUP_OBJ) {
      grantees.emplace(ACL_GROUP, status.st_gid);
    } else if (has_access && (entry.e_tag == ACL_USER || entry.e_tag == ACL_GROUP)) {
      grantees.emplace(entry.e_tag, entry.e_id);
    }
  }
  return grantees;
}

// The users beside the owner who can read all the paths that were added.
class Audience {
 public:
  explicit Audience(std::span<const fs::path> paths) {
    for (const fs::path& path : paths) {
      add(path);
    }
  }

  [[nodiscard]] Audience with_folders_above(std::span<const fs::path> paths) const {
    std::set<fs::path> folders;
    for (const fs::path& path : paths) {
      const bool lies_elsewhere = fs::is_symlink(path) || fs::is_directory(path);
      folders.insert(lies_elsewhere ? fs::canonical(path).parent_path() : path.parent_path());
    }
    Audience audience = *this;
    for (const fs::path& folder : folders) {
      for (fs::path above = fs::canonical(folder / "."); above.has_relative_path(); above = above.parent_path()) {
        audience.add(above);
      }
    }
    return audience;
  }

  [[nodiscard]] bool includes(const std::set<Grantee>& others) const {
    return !grantees_ || std::ranges::includes(*grantees_, others);
  }
  [[nodiscard]] bool includes(const Audience& other) const { return other.grantees_ ? includes(*other.grantees_) : !grantees_; }

 private:
  void add(const fs::path& path) {
    const struct stat status = status_of_entry(path);
    const bool is_folder = S_ISDIR(status.st_mode);
    if ((status.st_mode & (is_folder ? S_IXOTH : S_IROTH)) != 0) {
      return;
    }
    std::set<Grantee> kept;
    if ((status.st_mode & (is_folder ? S_IXGRP : S_IRGRP)) != 0) {
      kept = grantees_of(path, status);
    }
    std::erase_if(kept, [this](const Grantee& grantee) { return grantees_ && !grantees_->contains(grantee); });
    grantees_ = std::move(kept);
  }

  std::optional<std::set<Grantee>> grantees_;  // none: everyone
};

Audience reach_of(std::span<const fs::path> paths) {
  return Audience(paths).with_folders_above(paths);
}

bool is_users_alone(const fs::path& path, const struct stat& status) {
  const auto is_of_other = [&status](const fs::directory_entry& entry) {
    struct stat inside = {};
    return lstat(entry.path().c_str(), &inside) == 0 && inside.st_uid != status.st_uid && inside.st_uid != geteuid();
  };
  if ((status.st_mode & S_ISVTX) != 0 || (status.st_uid != geteuid() && geteuid() != 0)) {
    return false;
  }
  return !S_ISDIR(status.st_mode) || std::none_of(fs::directory_iterator(path), fs::directory_iterator(), is_of_other);
}

// Returns false if the file system has no modes, as FAT, SMB and object stores may say in several ways.
bool change_mode(const fs::path& path, mode_t mode) {
  int code = 0;
  retry_storage([&] {
    code = chmod(path.c_str(), mode) == 0 ? 0 : errno;
    if (is_storage_fault(code) && code != ENOTSUP && code != ENOSYS) {
      fail_io(code, fmt::format("cannot close {} to other users: {}", path.string(), std::generic_category().message(code)));
    }
  });
  return code == 0;
}

}  // namespace

bool has_more_readers(const fs::path& output, std::span<const fs::path> inputs) {
  const std::span outputs(&output, 1);
  return !Audience(inputs).includes(Audience(outputs)) || !reach_of(inputs).includes(reach_of(outputs));
}

void limit_readers(const fs::path& output, std::span<const fs::path> inputs) {
  if (!has_more_readers(output, inputs)) {
    return;
  }
  const Audience allowed = reach_of(inputs);
  const struct stat status = status_of_entry(output);
  if (is_users_alone(output, status)) {
    const mode_t withheld = allowed.includes(grantees_of(output, status)) ? S_IRWXO : S_IRWXG | S_IRWXO;
    if (!change_mode(output, status.st_mode & ALLPERMS & ~withheld)) {
      log_warning("the file system of {} keeps no permissions, so its mount decides who can read it", output.string());
    } else if (S_ISDIR(status.st_mode)) {
      log_info("{} is now closed to users who cannot read the data", output.string());
    }
  } else if (!allowed.includes(reach_of(std::span(&output, 1)))) {
    fail_usage("{} is open to users who cannot read the data, and is not yours alone. Name a new folder instead",
               output.string());
  }
}

}  // namespace rhea
