#include "rhea/serve/http/connection.h"

#include "rhea/serve/peer_socket.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

namespace rhea::serve {
namespace {

constexpr std::chrono::seconds kReadPatience{5};
constexpr std::chrono::seconds kWritePatience{10};
constexpr std::chrono::seconds kDiscardPatience{1};
constexpr std::chrono::milliseconds kEvictionAge{500};
constexpr std::size_t kMaxHeaderBytes = 32 << 10;

// The reason phrase is optional.
std::string raw_response(const ApiError& error) {
  const std::string body = error.json();
  return fmt::format("HTTP/1.1 {} \r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{}",
                     error.http_status(), body.size(), body);
}

}  // namespace

Connection::Connection(Descriptor socket, std::chrono::seconds receive_time)
    : socket_(std::move(socket)), receive_time_(receive_time) {}

void Connection::finish() {
  if (failure_ && has_received_) {
    send(raw_response(*failure_));
  }
  ::shutdown(socket_.get(), SHUT_WR);
  while (receive(kDiscardPatience)) {
    unread_ = {};
  }
}

bool Connection::is_stalled() const {
  return is_waiting_ && Clock::now() - accepted_ > kEvictionAge;
}

void Connection::evict() {
  is_evicted_ = true;
  if (is_waiting_) {  // otherwise PeerSocket would take this for a disconnect
    ::shutdown(socket_.get(), SHUT_RD);
  }
}

bool Connection::is_readable() const {
  return !unread_.empty() || wait_for(POLLIN, kReadPatience);
}

bool Connection::is_writable() const {
  return !failure_ && wait_for(POLLOUT, kWritePatience);
}

time_t Connection::duration() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - accepted_).count();
}

// cpp-httplib calls a request with a longer header malformed. It has a status of its own for a long first line.
void Connection::count_header_byte(char byte) {
  constexpr std::size_t kMaxBytesOfOneHeader = 8 << 10;
  if (has_first_line_ && ++header_bytes_ > kMaxBytesOfOneHeader) {
    failure_.emplace(431, fmt::format("a header is larger than {} KiB", kMaxBytesOfOneHeader >> 10U));
  }
  if (byte == '\n') {
    has_first_line_ = true;
    header_bytes_ = 0;
  }
}

ssize_t Connection::read(char* data, std::size_t size) {
  // cpp-httplib reads headers, chunk sizes and trailers byte by byte, and keeps them whatever their size.
  line_bytes_ = size == 1 ? line_bytes_ + 1 : 0;
  if (line_bytes_ > kMaxHeaderBytes) {
    failure_.emplace(431, fmt::format("the headers are larger than {} KiB", kMaxHeaderBytes >> 10U));
  }
  if (failure_) {
    return -1;
  }
  if (unread_.empty() && !receive(kReadPatience)) {
    if (has_ended_) {
      return 0;
    }
    failure_.emplace(reason_for_no_input());
    return -1;
  }
  const std::size_t count = unread_.copy(data, size);
  unread_.remove_prefix(count);
  if (size == 1) {
    count_header_byte(*data);
  }
  return static_cast<ssize_t>(count);
}

ssize_t Connection::write(const char* data, std::size_t size) {
  return !failure_ && send({data, size}) ? static_cast<ssize_t>(size) : -1;
}

void Connection::get_remote_ip_and_port(std::string& ip, int& port) const {
  const SocketAddress address = remote_address_of(socket_.get());
  ip = address.host;
  port = address.port;
}

void Connection::get_local_ip_and_port(std::string& ip, int& port) const {
  const SocketAddress address = local_address_of(socket_.get());
  ip = address.host;
  port = address.port;
}

bool Connection::wait_for(short event, Clock::duration timeout) const {
  const Clock::time_point end = Clock::now() + timeout;
  pollfd polled{.fd = socket_.get(), .events = event, .revents = 0};
  for (Clock::duration left = timeout; left > Clock::duration::zero(); left = end - Clock::now()) {
    const int ready = poll(&polled, 1, static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count()));
    if (ready >= 0 || errno != EINTR) {
      return ready > 0;
    }
  }
  return false;
}

// Refills the buffer. Returns false at the end of the input, at a time limit and after eviction.
bool Connection::receive(Clock::duration patience) {
  is_waiting_ = true;
  const bool is_ready = !is_evicted_ && wait_for(POLLIN, std::min(patience, accepted_ + receive_time_ - Clock::now()));
  is_waiting_ = false;
  if (!is_ready || is_evicted_) {
    return false;
  }
  const ssize_t count = recv(socket_.get(), buffer_.data(), buffer_.size(), MSG_DONTWAIT);
  if (count <= 0) {
    has_ended_ = true;
    return false;
  }
  unread_ = {buffer_.data(), static_cast<std::size_t>(count)};
  has_received_ = true;
  return true;
}

bool Connection::send(std::string_view bytes) const {
  while (!bytes.empty() && wait_for(POLLOUT, kWritePatience)) {
    const ssize_t count = ::send(socket_.get(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (count < 0 && errno != EAGAIN) {
      return false;
    }
    bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  }
  return bytes.empty();
}

ApiError Connection::reason_for_no_input() const {
  if (is_evicted_) {
    return {503, "the server is shutting down or has too many connections, and this request had not arrived yet"};
  }
  if (Clock::now() >= accepted_ + receive_time_) {
    return {408, fmt::format("the request did not arrive within {} s (serve.max_receive_seconds)", receive_time_.count())};
  }
  return {408, fmt::format("the client sent nothing for {} s", kReadPatience.count())};
}

}  // namespace rhea::serve
