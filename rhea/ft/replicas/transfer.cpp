#include "rhea/ft/replicas/transfer.h"

#include "rhea/core/descriptor.h"
#include "rhea/core/error.h"
#include "rhea/core/stop_signal.h"
#include "rhea/ft/lighthouse/job_token.h"

#include <fcntl.h>

#include <cerrno>
#include <cstring>
#include <thread>

namespace rhea {
namespace {

void write_at(const Descriptor& file, const std::filesystem::path& path, std::uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::pwrite(file.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written <= 0) {
      fail("cannot write {}: {}", path.string(), std::strerror(errno));
    }
    bytes.remove_prefix(written);
    offset += written;
  }
}

}  // namespace

void PeerTransfer::note_progress() {
  deadline_ = std::chrono::steady_clock::now() + options_.timeout;
  options_.on_progress();
}

bool PeerTransfer::is_over() const {
  return options_.gives_up() || std::chrono::steady_clock::now() > deadline_;
}

HttpReply PeerTransfer::get(HttpRequest request) {
  request.token = ft::job_token();
  request.gives_up = [this] { return is_over(); };
  request.is_internal = true;
  try {
    return client_.get(request);
  } catch (const Error& error) {
    throw_if_stop_requested();
    return {.problem = error.what()};
  }
}

void PeerTransfer::prepare_retry(const std::string& url, const HttpReply& reply) const {
  if (reply.status == 403) {
    fail("another replica group does not give its state: RHEA_JOB_TOKEN must be the same for all of the job");
  }
  if (reply.status == 507) {
    fail("{}: that replica could not save a copy of its state; its log says why", url);
  }
  if (!reply.is_temporary() || options_.gives_up()) {
    fail("{}: {}", url, reply.failure());
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(100));
  throw_if_stop_requested();
  if (is_over()) {
    fail("{}: no progress within comm.train_timeout_seconds: {}", url, reply.failure());
  }
}

std::string PeerTransfer::fetch_list(const std::string& url) {
  const auto copy_deadline = std::chrono::steady_clock::now() + (kTimeoutsPerSave * options_.timeout);
  note_progress();
  while (true) {
    std::string list;
    const HttpReply reply = get({.url = url, .receive = [&list](std::uint64_t, std::string_view bytes) { list += bytes; }});
    if (reply.is_complete()) {
      return list;
    }
    if (reply.status != 404 || options_.gives_up()) {
      prepare_retry(url, reply);
      continue;
    }
    if (std::chrono::steady_clock::now() > copy_deadline) {
      fail("{}: that replica has not copied its state within {} times comm.train_timeout_seconds", url, kTimeoutsPerSave);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    note_progress();
  }
}

void PeerTransfer::fetch_range(const std::string& url, const std::filesystem::path& file, std::uint64_t first,
                               std::uint64_t bytes) {
  Descriptor output(::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0666));
  if (!output) {
    fail("cannot open {}: {}", file.string(), std::strerror(errno));
  }
  std::uint64_t next = first;
  const auto receive = [&](std::uint64_t offset, std::string_view received) {
    write_at(output, file, offset, received);
    if (offset + received.size() > next) {  // torchft's server ignores ranges, and starts again
      next = offset + received.size();
      note_progress();
    }
  };
  note_progress();
  while (bytes == 0 || next < first + bytes) {
    const HttpReply reply =
        get({.url = url, .first_byte = next, .bytes = bytes == 0 ? 0 : first + bytes - next, .receive = receive});
    if (reply.is_complete()) {
      break;
    }
    prepare_retry(url, reply);
  }
  if (::close(output.release()) != 0) {
    fail("cannot write {}: {}", file.string(), std::strerror(errno));
  }
}

}  // namespace rhea
