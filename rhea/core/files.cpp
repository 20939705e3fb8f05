#include "rhea/core/files.h"

#include "rhea/core/error.h"
#include "rhea/core/host_name.h"
#include "rhea/core/process/bus_error.h"
#include "rhea/core/storage.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <string>

namespace rhea {
namespace {

namespace fs = std::filesystem;

std::string advice(int error, const fs::path& path) {
  switch (error) {
    case ENOENT: return path.is_absolute() ? " (check the path)" : looked_for(path);
    case EACCES:
    case EPERM:
    case EROFS: return " (choose another folder or change its permissions)";
    case ENOSPC:
    case EDQUOT: return " (the disk is full: free space or choose another folder)";
    case EFBIG: return " (files may not be larger here: see ulimit -f)";
    default: return "";
  }
}

[[noreturn]] void fail_errno(const fs::path& path, std::string_view what) {
  const int error = errno;
  fail_io(error, fmt::format("{}: {}: {}{}", path.string(), what, std::strerror(error), advice(error, path)));
}

// As on pipes, devices and some mounts.
bool is_unsupported_sync(int error) {
  return error == EINVAL || error == ENOTSUP || error == ENOSYS;
}

Descriptor open_file(const fs::path& path, int flags, std::string_view what) {
  Descriptor file(open(path.c_str(), flags | O_CLOEXEC, 0644));
  if (!file) {
    fail_errno(path, what);
  }
  return file;
}

std::uint64_t regular_file_size(const Descriptor& file, const fs::path& path) {
  struct stat status{};
  if (fstat(file.get(), &status) != 0) {
    fail_errno(path, "cannot read");
  }
  if (!S_ISREG(status.st_mode)) {
    fail("{}: {}", path.string(), S_ISDIR(status.st_mode) ? "this is a folder, not a file" : "not a regular file");
  }
  return static_cast<std::uint64_t>(status.st_size);
}

// A sparse file may claim any size, and where memory is overcommitted the allocation succeeds and the process dies later.
void check_fits_into_memory(std::uint64_t size, const fs::path& path) {
  const auto memory = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  if (size > memory) {
    fail("{}: the file has {} bytes, more than this machine's memory", path.string(), size);
  }
}

// In the same folder, so that rename() stays on one file system; unique to this process and call.
fs::path temporary_beside(const fs::path& path) {
  static std::atomic<unsigned> calls = 0;
  fs::path beside = path;
  beside += fmt::format(".tmp-{}-{}-{}", host_name(), getpid(), calls++);  // containers have equal pids
  return beside;
}

// A clone without Git LFS has these in place of its large files.
void reject_lfs_pointer(const Descriptor& file, std::uint64_t size, const fs::path& path) {
  constexpr std::string_view kBeginning = "version https://git-lfs.github.com/spec/";
  std::string beginning(kBeginning.size(), ' ');
  if (size <= 1024 && pread(file.get(), beginning.data(), beginning.size(), 0) > 0 && beginning == kBeginning) {
    fail("{}: this is a Git LFS pointer, not the file itself. Run git lfs pull in its repository", path.string());
  }
}

std::string read_file_once(const fs::path& path, std::uint64_t max_bytes) {
  const Descriptor file = open_for_reading(path);
  const std::uint64_t size = regular_file_size(file, path);
  if (size > max_bytes) {
    fail("{}: the file has {} bytes, but at most {} are allowed", path.string(), size, max_bytes);
  }
  reject_lfs_pointer(file, size, path);
  check_fits_into_memory(size, path);
  std::string bytes = read_next_block(file, path, size);
  if (bytes.size() < size) {
    fail("{}: the file shrank while it was being read", path.string());
  }
  return bytes;
}

}  // namespace

Descriptor open_for_reading(const fs::path& path) {
  // A pipe must be refused, not waited for: without O_NONBLOCK open() hangs until somebody writes to it.
  return open_file(path, O_RDONLY | O_NONBLOCK, "cannot read");
}

std::string read_file(const fs::path& path, std::uint64_t max_bytes) {
  std::string bytes;
  retry_storage([&] { bytes = read_file_once(path, max_bytes); });
  return bytes;
}

void write_file_atomically(const fs::path& path, std::string_view bytes) {
  retry_storage([&] { write_file_atomically(path, [&](FileWriter& writer) { writer.write(bytes); }); });
}

// Does not retry, because `write` need not be repeatable.
void write_file_atomically(const fs::path& path, const std::function<void(FileWriter&)>& write) {
  if (path.has_parent_path()) {
    make_folder(path.parent_path());
  }
  const fs::path beside = temporary_beside(path);
  try {
    FileWriter writer(beside);
    write(writer);
    writer.close();
    if (rename(beside.c_str(), path.c_str()) != 0) {
      fail_errno(path, "cannot replace");
    }
  } catch (...) {
    unlink(beside.c_str());
    throw;
  }
  sync_folder(path.has_parent_path() ? path.parent_path() : fs::path("."));
}

void write_file(const fs::path& path, std::string_view bytes) {
  retry_storage([&] {
    FileWriter file(path);
    file.write(bytes);
    file.close();
  });
}

void make_folder(const fs::path& path) {
  retry_storage([&] {
    std::error_code error;
    fs::create_directories(path, error);
    if (error) {
      errno = error.value();
      fail_errno(path, "cannot create the folder");
    }
  });
  if (file_type_of(path) != fs::file_type::directory) {
    fail("{}: cannot create the folder: a file of that name exists", path.string());
  }
}

std::vector<std::string> names_in(const std::filesystem::path& folder) {
  std::vector<std::string> names;
  retry_storage([&] {
    names.clear();
    std::error_code error;
    for (fs::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
      names.push_back(entry->path().filename().string());
    }
    const int code = error.value();
    if (is_storage_fault(code) || (code == EACCES && path_exists(folder))) {
      errno = code;
      fail_errno(folder, "cannot list the folder");
    }
  });
  std::sort(names.begin(), names.end());
  return names;
}

void require_writable_folder(const fs::path& path, std::string_view purpose) {
  try {
    make_folder(path);
    const fs::path probe = path / ".probe";
    write_file_atomically(probe, "probe");
    unlink(probe.c_str());
  } catch (const StorageError& error) {
    throw PersistentStorageError(fmt::format("{}: {}", purpose, error.what()), error.code());
  } catch (const Error& error) {
    fail_usage("{}: {}", purpose, error.what());
  }
}

void sync_folder(const fs::path& path) {
  retry_storage([&] {
    const Descriptor folder = open_file(path, O_RDONLY | O_DIRECTORY, "cannot open the folder");
    if (fsync(folder.get()) != 0 && !is_unsupported_sync(errno)) {
      fail_errno(path, "cannot sync the folder");
    }
  });
}

std::string looked_for(const fs::path& path) {
  std::error_code error;  // the working directory itself may be gone
  const fs::path absolute = fs::absolute(path, error).lexically_normal();
  const bool is_url = path.string().find("://") != std::string::npos;  // whose password the log would no longer recognize
  return error || path.empty() || path.is_absolute() || is_url ? "" : fmt::format(" (looked for {})", absolute.string());
}

FileWriter::FileWriter(const fs::path& path)
    : path_(path), file_(open_file(path, O_WRONLY | O_CREAT | O_TRUNC, "cannot write")) {}

void FileWriter::write(const void* data, std::size_t bytes) {
  const auto* next = static_cast<const char*>(data);
  while (bytes > 0) {  // the system may write less than it is given
    const ssize_t count = ::write(file_.get(), next, bytes);
    if (count < 0 && errno != EINTR) {
      fail_errno(path_, "cannot write");
    }
    const std::size_t written = count > 0 ? static_cast<std::size_t>(count) : 0;
    next += written;
    bytes -= written;
  }
}

void FileWriter::overwrite(std::uint64_t offset, const void* data, std::size_t bytes) {
  if (lseek(file_.get(), static_cast<off_t>(offset), SEEK_SET) < 0) {  // a pipe
    fail_errno(path_, "cannot write");
  }
  write(data, bytes);
  lseek(file_.get(), 0, SEEK_END);
}

void FileWriter::close() {
  if (fsync(file_.get()) != 0 && !is_unsupported_sync(errno) && errno != EROFS) {
    fail_errno(path_, "cannot write");
  }
  if (::close(file_.release()) != 0) {
    fail_errno(path_, "cannot write");
  }
}

MappedFile::MappedFile(const fs::path& path) {
  explain_bus_errors();
  retry_storage([&] {
    const Descriptor file = open_for_reading(path);
    size_ = regular_file_size(file, path);
    reject_lfs_pointer(file, size_, path);
    if (size_ == 0) {
      return;
    }
    void* data = mmap(nullptr, size_, PROT_READ, MAP_PRIVATE, file.get(), 0);
    if (data == MAP_FAILED) {
      fail_errno(path, "cannot map");
    }
    data_ = data;
  });
}

MappedFile::~MappedFile() {
  if (data_ != nullptr) {
    munmap(data_, size_);
  }
}

}  // namespace rhea
