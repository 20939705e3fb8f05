#include "rhea/core/storage.h"

#include "rhea/core/files.h"
#include "rhea/core/process/outcome.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <optional>
#include <thread>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

void rename_once(const fs::path& from, const fs::path& to, bool is_retry) {
  std::error_code error;
  fs::rename(from, to, error);
  const int code = error.value();
  if (code == 0 || (code == ENOENT && is_retry && path_exists(to))) {  // a file server may rename, and then lose its reply
    return;
  }
  const std::string message = fmt::format("cannot rename {} to {}: {}", from.string(), to.filename().string(), error.message());
  if (code == EACCES || code == EPERM || code == EROFS) {  // on WSL and SMB, also while another program has the file open
    throw StorageError(message, code);
  }
  fail_io(code, message);
}

}  // namespace

bool StorageError::is_disk_full() const {
  return code_ == ENOSPC || code_ == EDQUOT;
}

bool is_storage_fault(int code) {
  constexpr std::array kOtherCauses = {ENOENT, ENOTDIR, EISDIR, EEXIST, ENOTEMPTY, ENAMETOOLONG, ELOOP, EACCES, EPERM,
                                       EROFS,  EINVAL,  ENXIO,  ENODEV, EFBIG,     ESPIPE,       EPIPE, ENOMEM};
  return code != 0 && std::ranges::count(kOtherCauses, code) == 0;
}

int storage_fault_of(const std::exception& error) {
  if (const auto* ours = dynamic_cast<const StorageError*>(&error)) {
    return ours->code();
  }
  const auto* standard = dynamic_cast<const fs::filesystem_error*>(&error);
  return standard != nullptr && is_storage_fault(standard->code().value()) ? standard->code().value() : 0;
}

void fail_io(int code, const std::string& message) {
  if (is_storage_fault(code)) {
    throw StorageError(message, code);
  }
  throw InputError(message);
}

void retry_storage(const std::function<void()>& work) {
  constexpr std::array kPauseMilliseconds = {100, 400, 1500};
  for (std::size_t attempt = 0;; ++attempt) {
    try {
      work();
      return;
    } catch (const PersistentStorageError&) {
      throw;
    } catch (const std::exception& error) {
      const int code = storage_fault_of(error);
      if (code == 0) {
        throw;
      }
      if (attempt == kPauseMilliseconds.size()) {
        throw PersistentStorageError(error.what(), code);
      }
      if (attempt == 0) {
        warn_about("storage", "{}. Trying again", error.what());
      }
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(kPauseMilliseconds[attempt]));
  }
}

fs::file_type file_type_of(const fs::path& path) {
  fs::file_type type = fs::file_type::not_found;
  retry_storage([&] {
    std::error_code error;
    const fs::file_status status = fs::status(path, error);
    if (is_storage_fault(error.value())) {
      throw StorageError(fmt::format("{}: cannot read: {}", path.string(), error.message()), error.value());
    }
    if (!error) {
      type = status.type();
    }
  });
  return type;
}

bool path_exists(const fs::path& path) {
  return file_type_of(path) != fs::file_type::not_found;
}

// Unlike fs::equivalent(), which takes any failure for a missing file.
bool is_same_file(const fs::path& a, const fs::path& b) {
  const auto identity_of = [](const fs::path& path) {
    std::optional<std::pair<dev_t, ino_t>> identity;
    retry_storage([&] {
      if (struct stat status{}; stat(path.c_str(), &status) == 0) {
        identity = {status.st_dev, status.st_ino};
      } else if (const int code = errno; is_storage_fault(code)) {
        fail_io(code, fmt::format("{}: cannot read: {}", path.string(), std::strerror(code)));
      }
    });
    return identity;
  };
  const auto identity = identity_of(a);
  return identity && identity == identity_of(b);
}

void rename_path(const fs::path& from, const fs::path& to) {
  bool is_retry = false;
  try {
    retry_storage([&] { rename_once(from, to, std::exchange(is_retry, true)); });
  } catch (const StorageError& error) {
    throw RenameError(error.what(), error.code());
  }
}

std::string read_next_block(const Descriptor& file, const fs::path& path, std::size_t bytes) {
  std::string block(bytes, '\0');
  std::size_t done = 0;
  while (done < bytes) {
    const ssize_t count = ::read(file.get(), block.data() + done, bytes - done);
    if (count == 0) {
      break;
    }
    if (count > 0) {
      done += static_cast<std::size_t>(count);
    } else if (const int code = errno; code != EINTR) {
      fail_io(code, fmt::format("{}: cannot read: {}", path.string(), std::strerror(code)));
    }
  }
  block.resize(done);
  return block;
}

std::string read_beginning(const fs::path& path, std::size_t bytes) {
  std::string beginning;
  retry_storage([&] { beginning = read_next_block(open_for_reading(path), path, bytes); });
  return beginning;
}

void read_blocks(const fs::path& path, std::size_t block_bytes, const std::function<void(std::string_view)>& visit) {
  const Descriptor file = open_for_reading(path);
  for (;;) {
    const std::string block = read_next_block(file, path, block_bytes);
    if (block.empty()) {
      return;
    }
    visit(block);
  }
}

void copy_contents(const fs::path& from, const fs::path& to) {
  if (file_type_of(from) == fs::file_type::directory) {
    make_folder(to);
    for (const std::string& name : names_in(from)) {
      copy_contents(from / name, to / name);
    }
    return;
  }
  retry_storage([&] {
    FileWriter copy(to);
    read_blocks(from, /*block_bytes=*/1 << 20, [&copy](std::string_view block) { copy.write(block); });
    copy.close();
  });
}

}  // namespace rhea
