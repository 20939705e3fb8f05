// Preloaded by faulty_storage.py to make calls on the files below STORAGE_ROOT fail.
//
//   STORAGE_TRACE=FILE                            appends "KIND PATH" for each call
//   STORAGE_FAULT="KIND GLOB FIRST COUNT ERRNO"   fails COUNT matching calls, from number FIRST on
//   STORAGE_COUNTER=FILE                          grows by a byte for each matching call, so that all processes count together
//
// The pause that follows a failure is skipped, so that retries take no time.
#undef _FORTIFY_SOURCE

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <sstream>
#include <string>
#include <utility>

#define ORIGINAL(function) reinterpret_cast<decltype(&(function))>(dlsym(RTLD_NEXT, #function))

namespace {

thread_local bool has_just_failed = false;

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

std::string path_of(int descriptor) {
  const std::string link = descriptor == AT_FDCWD ? "/proc/self/cwd" : "/proc/self/fd/" + std::to_string(descriptor);
  std::array<char, PATH_MAX> path{};
  return readlink(link.c_str(), path.data(), path.size() - 1) > 0 ? path.data() : "";
}

std::string path_of(const char* name, int folder = AT_FDCWD) {
  return name[0] == '/' ? name : path_of(folder) + "/" + name;
}

bool is_folder(const std::string& path) {
  return access((path + "/").c_str(), F_OK) == 0;
}

// Returns the new size of the file.
long append(const std::string& file, const std::string& text) {
  const int descriptor = static_cast<int>(syscall(SYS_openat, AT_FDCWD, file.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644));
  syscall(SYS_write, descriptor, text.data(), text.size());
  const long size = lseek(descriptor, 0, SEEK_CUR);
  close(descriptor);
  return size;
}

// Sets errno if the call is to fail.
bool fails(const std::string& kind, const std::string& path) {
  const std::string root = variable("STORAGE_ROOT") + "/";
  if (!path.starts_with(root)) {
    return false;
  }
  const std::string name = path.substr(root.size());
  if (const std::string trace = variable("STORAGE_TRACE"); !trace.empty()) {
    append(trace, kind + " " + name + "\n");
  }
  std::string faulty_kind;
  std::string pattern;
  long first = 0;
  long count = 0;
  int code = 0;
  std::istringstream(variable("STORAGE_FAULT")) >> faulty_kind >> pattern >> first >> count >> code;
  if (kind != faulty_kind || fnmatch(pattern.c_str(), name.c_str(), 0) != 0) {
    return false;
  }
  const long number = append(variable("STORAGE_COUNTER"), ".");
  if (number < first || number >= first + count) {
    return false;
  }
  has_just_failed = true;
  errno = code;
  return true;
}

bool fails_to_rename(const std::string& from) {
  return fails(is_folder(from) ? "rename_folder" : "rename", from);
}

bool fails_to_remove(const std::string& path) {
  constexpr int kDescriptors = 64;
  for (int descriptor = 0; descriptor < kDescriptors; ++descriptor) {
    if (path_of(descriptor) == path && !is_folder(path)) {
      return fails("remove_open_file", path);
    }
  }
  return false;
}

}  // namespace

extern "C" {

int open(const char* path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  if ((flags & O_DIRECTORY) == 0 && fails((flags & O_ACCMODE) == O_RDONLY ? "read" : "write", path_of(path))) {
    return -1;
  }
  return ORIGINAL(open)(path, flags, mode);
}

FILE* fopen(const char* path, const char* mode) {
  return fails(mode[0] == 'r' ? "read" : "write", path_of(path)) ? nullptr : ORIGINAL(fopen)(path, mode);
}

FILE* fopen64(const char* path, const char* mode) {
  return fopen(path, mode);
}

ssize_t read(int file, void* data, size_t bytes) {
  return fails("read", path_of(file)) ? -1 : ORIGINAL(read)(file, data, bytes);
}

ssize_t pread(int file, void* data, size_t bytes, off_t offset) {
  return fails("read", path_of(file)) ? -1 : ORIGINAL(pread)(file, data, bytes, offset);
}

size_t fread(void* data, size_t size, size_t count, FILE* file) {
  if (fails("read", path_of(fileno(file)))) {
    file->_flags |= _IO_ERR_SEEN;  // for ferror()
    return 0;
  }
  return ORIGINAL(fread)(data, size, count, file);
}

ssize_t write(int file, const void* data, size_t bytes) {
  return fails("write", path_of(file)) ? -1 : ORIGINAL(write)(file, data, bytes);
}

ssize_t pwrite(int file, const void* data, size_t bytes, off_t offset) {
  return fails("write", path_of(file)) ? -1 : ORIGINAL(pwrite)(file, data, bytes, offset);
}

ssize_t writev(int file, const iovec* pieces, int count) {
  return fails("write", path_of(file)) ? -1 : ORIGINAL(writev)(file, pieces, count);
}

int fsync(int file) {
  return fails(is_folder(path_of(file)) ? "sync_folder" : "write", path_of(file)) ? -1 : ORIGINAL(fsync)(file);
}

int mkdir(const char* path, mode_t mode) noexcept {
  return fails("write", path_of(path)) ? -1 : ORIGINAL(mkdir)(path, mode);
}

int stat(const char* path, struct stat* status) noexcept {
  return access(path, F_OK) == 0 && fails("stat", path_of(path)) ? -1 : fstatat(AT_FDCWD, path, status, 0);
}

// NOLINTNEXTLINE(bugprone-reserved-identifier): what libtorch's copy of std::filesystem calls
int __xstat(int /*version*/, const char* path, struct stat* status) {
  return stat(path, status);
}

DIR* opendir(const char* path) {
  return fails("list", path_of(path)) ? nullptr : ORIGINAL(opendir)(path);
}

DIR* fdopendir(int folder) {
  return fails("list", path_of(folder)) ? nullptr : ORIGINAL(fdopendir)(folder);
}

int rename(const char* from, const char* to) noexcept {
  return fails_to_rename(path_of(from)) ? -1 : ORIGINAL(rename)(from, to);
}

int renameat2(int from_folder, const char* from, int to_folder, const char* to, unsigned flags) noexcept {
  return fails_to_rename(path_of(from, from_folder)) ? -1 : ORIGINAL(renameat2)(from_folder, from, to_folder, to, flags);
}

int remove(const char* path) noexcept {
  return fails_to_remove(path_of(path)) ? -1 : ORIGINAL(remove)(path);
}

int unlinkat(int folder, const char* path, int flags) noexcept {
  return fails_to_remove(path_of(path, folder)) ? -1 : ORIGINAL(unlinkat)(folder, path, flags);
}

int chmod(const char* path, mode_t mode) noexcept {
  return fails("chmod", path_of(path)) ? -1 : ORIGINAL(chmod)(path, mode);
}

int fchmod(int file, mode_t mode) noexcept {
  return fails("chmod", path_of(file)) ? -1 : ORIGINAL(fchmod)(file, mode);
}

int nanosleep(const timespec* duration, timespec* remaining) {
  return std::exchange(has_just_failed, false) ? 0 : ORIGINAL(nanosleep)(duration, remaining);
}

}  // extern "C"
