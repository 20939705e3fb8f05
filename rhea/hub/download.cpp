#include "rhea/hub/download.h"

#include "rhea/core/error.h"
#include "rhea/core/file_lock.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/hub/checksum.h"
#include "rhea/hub/partial_file.h"
#include "rhea/hub/progress.h"

#include <algorithm>
#include <chrono>
#include <memory>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr int kDownloadTries = 6;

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

std::unique_ptr<FileLock> lock(const BlobDownload& one) {
  constexpr std::chrono::seconds kUnmentioned(2);
  make_folder(one.lock.parent_path());
  if (auto held = FileLock::try_lock(one.lock, kUnmentioned)) {
    return held;
  }
  log_info("waiting for another program that downloads {}", one.file.path);
  return std::make_unique<FileLock>(one.lock);
}

void receive_rest(HubApi& api, const std::string& commit, PartialFile& part, DownloadProgress& progress,
                  const std::stop_token& stop) {
  Retries retries(kDownloadTries);
  std::uint64_t furthest = part.size();
  while (!part.has_all()) {
    HttpRequest request = api.request_for(commit, part.file().path);
    request.first_byte = part.size();
    request.receive = [&](std::uint64_t offset, std::string_view bytes) { progress.add(part.write(offset, bytes)); };
    request.gives_up = [&stop] { return stop.stop_requested(); };
    HttpReply reply = api.client().get(request);
    if (stop.stop_requested()) {
      throw Stopped("the download is no longer needed");
    }
    if (part.has_all()) {
      return;
    }
    if (reply.is_complete()) {
      reply.problem = fmt::format("only {} of {} bytes came", part.size(), part.file().size);
    }
    if (part.size() > furthest) {
      furthest = part.size();
      retries.start_over();
    }
    if (!retries.wait(reply, stop)) {
      fail_download(api, part.file(), reply);
    }
  }
}

void download(HubApi& api, const std::string& commit, const BlobDownload& one, DownloadProgress& progress) {
  const std::unique_ptr<FileLock> held = lock(one);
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
  fail(
      "{}: the download is corrupt: its checksum is not {}. Run the same command again; if that does not help, a proxy changes "
      "it",
      one.file.path, one.file.etag());
}

}  // namespace

void fail_download(HubApi& api, const RepositoryFile& file, const HttpReply& reply) {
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
