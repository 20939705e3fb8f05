#include "rhea/hub/download.h"

#include "rhea/core/descriptor.h"
#include "rhea/core/error.h"
#include "rhea/core/file_lock.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/hub/checksum.h"
#include "rhea/hub/progress.h"
#include "rhea/hub/repository_files.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <exception>
#include <filesystem>
#include <memory>
#include <string_view>
#include <vector>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A file that is being downloaded, front to back.
class PartialFile {
 public:
  // Continues the file that is there, if any.
  PartialFile(std::filesystem::path path, const RepositoryFile& file)
      : path_(std::move(path)),
        file_(file),
        descriptor_(open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666)),  // others may share the cache, as the umask says
        checksum_(file.etag(), file.size) {
    if (!descriptor_) {
      fail_write();
    }
    read_what_is_there();
  }

  const RepositoryFile& file() const { return file_; }
  std::uint64_t size() const { return size_; }

  // Appends the bytes, or begins the file again with those at offset 0. Returns by how much it has grown.
  std::int64_t write(std::uint64_t offset, std::string_view bytes) {
    const auto before = static_cast<std::int64_t>(size_);
    if (offset == 0 && size_ > 0) {
      clear();
    }
    if (offset != size_ || bytes.size() > file_.size - size_) {
      fail("{}: the server sent the wrong part of the file. Run the same command again", file_.path);
    }
    for (std::string_view rest = bytes; !rest.empty();) {
      const ssize_t count = pwrite(descriptor_.get(), rest.data(), rest.size(), static_cast<off_t>(size_));
      if (count < 0 && errno == EINTR) {
        continue;
      }
      if (count <= 0) {
        fail_write();
      }
      checksum_.update(rest.substr(0, static_cast<std::size_t>(count)));
      rest.remove_prefix(static_cast<std::size_t>(count));
      size_ += static_cast<std::uint64_t>(count);
    }
    return static_cast<std::int64_t>(size_) - before;
  }

  // Whether the checksum is right. Only once, at the end.
  bool is_intact() { return checksum_.finish() == checksum_.expected(); }
  // On disk for good, in one step.
  void move_to(const std::filesystem::path& path) {
    if (fsync(descriptor_.get()) != 0 && errno != EINVAL) {  // EINVAL: the file system does not support it
      fail_write();
    }
    // Where locks do not work another program may have moved it already.
    if (std::rename(path_.c_str(), path.c_str()) != 0 && !std::filesystem::exists(path)) {
      fail_write();
    }
    sync_folder(path.parent_path());
  }

  void remove() const { unlink(path_.c_str()); }

 private:
  void clear() {
    if (ftruncate(descriptor_.get(), 0) != 0) {
      fail_write();
    }
    checksum_ = Checksum(file_.etag(), file_.size);
    size_ = 0;
  }

  // The checksum needs it.
  void read_what_is_there() {
    std::vector<char> buffer(1 << 20);
    while (!stop_requested()) {
      const ssize_t count = pread(descriptor_.get(), buffer.data(), buffer.size(), static_cast<off_t>(size_));
      if (count <= 0) {
        break;
      }
      checksum_.update({buffer.data(), static_cast<std::size_t>(count)});
      size_ += static_cast<std::uint64_t>(count);
    }
    if (size_ > file_.size) {
      clear();
    }
  }

  [[noreturn]] void fail_write() const {
    const int error = errno;
    const bool is_full = error == ENOSPC || error == EDQUOT || error == EFBIG;
    fail("{}: cannot write: {}. {}, or set HF_HOME to another folder; the same command then continues the download",
         path_.string(), std::strerror(error), is_full ? "Free some space" : "Change its permissions");
  }

  std::filesystem::path path_;
  RepositoryFile file_;
  Descriptor descriptor_;
  Checksum checksum_;
  std::uint64_t size_ = 0;
};

fs::path incomplete(const fs::path& blob) {
  return blob.string() + ".incomplete";
}

std::uint64_t size_of(const fs::path& path) {
  std::error_code error;
  const std::uint64_t size = fs::file_size(path, error);
  return error ? 0 : size;
}

// What is missing on disk. Throws if the disk has less space.
std::uint64_t check_space(const std::string& name, const std::vector<BlobDownload>& downloads) {
  std::uint64_t missing = 0;
  for (const BlobDownload& one : downloads) {
    missing += one.file.size - std::min(one.file.size, size_of(incomplete(one.blob)));
  }
  const fs::path folder = downloads.front().blob.parent_path();
  std::error_code error;
  const fs::space_info space = fs::space(folder, error);
  if (!error && space.available < missing) {
    fail("{}: {} are missing, but {} has only {} free: free some space, or set HF_HOME to a folder on another disk", name,
         bytes_text(missing), folder.string(), bytes_text(space.available));
  }
  return missing;
}

[[noreturn]] void fail_download(HubApi& api, const RepositoryFile& file, const HttpReply& reply) {
  constexpr std::uint64_t kLargestHttpFile = 50'000'000'000;
  if (!reply.problem.empty()) {
    fail("{}: the connection breaks again and again ({}). Run the same command later: the download continues", file.path,
         reply.problem);
  }
  if (file.size > kLargestHttpFile) {
    log_warning("{}: the hub may serve files above 50 GB only through Xet. Fetch it with `hf download`, whose cache Rhea shares",
                file.path);
  }
  api.refuse(reply);
}

// Ends the transfer from a server that ignores Range.
struct RangeComplete : std::exception {};

// Repeats the request from `position()`, which request.receive advances, until that reaches `end`.
void receive_until(HubApi& api, const RepositoryFile& file, HttpRequest request, const std::function<std::uint64_t()>& position,
                   std::uint64_t end, const std::stop_token& stop) {
  Retries retries(kDownloadTries);
  std::uint64_t furthest = position();
  request.gives_up = [&stop] { return stop.stop_requested(); };
  while (position() < end) {
    request.first_byte = position();
    request.bytes = end < file.size ? end - position() : 0;
    HttpReply reply;
    try {
      reply = api.client().get(request);
    } catch (const RangeComplete&) {
      return;
    }
    if (stop.stop_requested()) {
      throw Stopped("the download is no longer needed");
    }
    if (position() == end) {
      return;
    }
    if (reply.is_complete()) {
      reply.problem = fmt::format("only {} of {} bytes came", position(), end);
    }
    if (position() > furthest) {
      furthest = position();
      retries.start_over();
    }
    if (!retries.wait(reply, stop)) {
      fail_download(api, file, reply);
    }
  }
}

void receive_rest(HubApi& api, const std::string& commit, PartialFile& part, DownloadProgress& progress,
                  const std::stop_token& stop) {
  HttpRequest request = api.request_for(commit, part.file().path);
  request.receive = [&](std::uint64_t offset, std::string_view bytes) { progress.add(part.write(offset, bytes)); };
  receive_until(api, part.file(), std::move(request), [&part] { return part.size(); }, part.file().size, stop);
}

void download(HubApi& api, const std::string& commit, const BlobDownload& one, DownloadProgress& progress) {
  const std::unique_ptr<FileLock> held = lock_in_hub_cache(one.lock, "downloads " + one.file.path);
  if (fs::exists(one.blob)) {  // another program was faster
    progress.add(static_cast<std::int64_t>(one.file.size));
    return;
  }
  for (bool is_continued = true; is_continued;) {
    PartialFile part(incomplete(one.blob), one.file);
    is_continued = part.size() > 0;
    receive_rest(api, commit, part, progress, one.stop);
    if (part.is_intact()) {
      part.move_to(one.blob);
      return;
    }
    // The damage may be in what an earlier download has left: then all of it is downloaded again.
    progress.add(-static_cast<std::int64_t>(one.file.size));
    part.remove();
  }
  fail_checksum(one.file);
}

}  // namespace

std::unique_ptr<FileLock> lock_in_hub_cache(const fs::path& path, const std::string& activity) {
  constexpr std::chrono::seconds kUnmentioned(2);
  make_folder(path.parent_path());
  if (auto held = FileLock::try_lock(path, kUnmentioned)) {
    return held;
  }
  log_info("waiting for another program that {}", activity);
  return std::make_unique<FileLock>(path);
}

void fail_checksum(const RepositoryFile& file) {
  fail(
      "{}: the download is corrupt: its checksum is not {}. Run the same command again; if that does not help, a proxy changes "
      "it",
      file.path, file.etag());
}

DownloadedRange download_range(HubApi& api, const std::string& commit, const RepositoryFile& file, std::uint64_t begin,
                               std::uint64_t end, const std::stop_token& stop) {
  DownloadedRange range;
  range.bytes.reserve(end - begin);
  const auto position = [&] { return begin + range.bytes.size(); };
  HttpRequest request = api.request_for(commit, file.path);
  request.receive = [&](std::uint64_t offset, std::string_view bytes) {
    if (position() == end) {
      throw RangeComplete();
    }
    range.was_ignored = range.was_ignored || offset < begin;
    if (offset <= position() && position() - offset < bytes.size()) {
      range.bytes += bytes.substr(position() - offset, end - position());
    }
  };
  receive_until(api, file, std::move(request), position, end, stop);
  return range;
}

void download_quietly(HubApi& api, const std::string& commit, const BlobDownload& one) {
  make_folder(one.blob.parent_path());
  DownloadProgress hidden;
  download(api, commit, one, hidden);
}

void download_blobs(HubApi& api, const std::string& commit, const std::string& name, const std::vector<BlobDownload>& downloads) {
  make_folder(downloads.front().blob.parent_path());
  const std::uint64_t missing = check_space(name, downloads);
  constexpr std::uint64_t kWorthSaying = 1 << 20;
  if (missing >= kWorthSaying) {
    log_info("downloading {}: {} file{}, {}", name, downloads.size(), downloads.size() == 1 ? "" : "s", bytes_text(missing));
  }
  DownloadProgress progress(missing);
  for (const BlobDownload& one : downloads) {
    download(api, commit, one, progress);
  }
}

}  // namespace rhea
