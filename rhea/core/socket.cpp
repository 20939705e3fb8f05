#include "rhea/core/socket.h"

#include "rhea/core/error.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <cerrno>
#include <cstring>
#include <memory>

namespace rhea {
namespace {

// After this the other end of a message counts as gone.
constexpr timeval kMessageTimeout{.tv_sec = 10, .tv_usec = 0};

std::unique_ptr<addrinfo, void (*)(addrinfo*)> numeric(const std::string& address, int port) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  if (const int error = getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found); error != 0) {
    fail("{}: not a numeric address: {}", address, gai_strerror(error));
  }
  return {found, freeaddrinfo};
}

void set_option(const Socket& socket, int level, int option, int value) {
  setsockopt(socket.get(), level, option, &value, sizeof value);
}

// A connection may be silent for days. Keep-alive packets stop firewalls from dropping it, and reveal a host that lost power.
void keep_alive(const Socket& socket) {
  set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, 60);
  set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 30);
  set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, 10);
  set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &kMessageTimeout, sizeof kMessageTimeout);
  setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &kMessageTimeout, sizeof kMessageTimeout);
}

}  // namespace

Socket listen_at(const std::string& address, int port) {
  const auto place = numeric(address, port);
  Socket socket(::socket(place->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  set_option(socket, SOL_SOCKET, SO_REUSEADDR, port > 0 ? 1 : 0);
  if (!socket || bind(socket.get(), place->ai_addr, place->ai_addrlen) != 0 || listen(socket.get(), SOMAXCONN) != 0) {
    fail("cannot listen at {}: {}", address, std::strerror(errno));
  }
  return socket;
}

Socket reserve_port() {
  for (const char* address : {"::", "0.0.0.0"}) {  // the second is for hosts without IPv6
    const auto place = numeric(address, 0);
    Socket socket(::socket(place->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (!socket) {
      continue;
    }
    if (place->ai_family == AF_INET6) {
      set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    }
    reuse_address(socket.get());
    if (bind(socket.get(), place->ai_addr, place->ai_addrlen) == 0) {
      return socket;
    }
  }
  fail("cannot reserve a TCP port: {}", std::strerror(errno));
}

void reuse_address(int socket) {
  const int enabled = 1;
  setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
}

int port_of(const Socket& socket) {
  sockaddr_storage place{};
  socklen_t length = sizeof place;
  getsockname(socket.get(), reinterpret_cast<sockaddr*>(&place), &length);
  return ntohs(place.ss_family == AF_INET6 ? reinterpret_cast<const sockaddr_in6&>(place).sin6_port
                                           : reinterpret_cast<const sockaddr_in&>(place).sin_port);
}

Socket connect_to(const std::string& address, int port, std::chrono::milliseconds timeout) {
  const auto place = numeric(address, port);
  Socket socket(::socket(place->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval limit{.tv_sec = timeout.count() / 1000, .tv_usec = timeout.count() % 1000 * 1000};
  setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);  // holds for connect too
  if (!socket || connect(socket.get(), place->ai_addr, place->ai_addrlen) != 0) {
    fail("cannot connect to {}:{}: {}", address, port, errno == EINPROGRESS ? "no answer" : std::strerror(errno));
  }
  keep_alive(socket);
  return socket;
}

bool can_connect(const std::string& address, int port, std::chrono::milliseconds timeout) {
  try {
    return static_cast<bool>(connect_to(address, port, timeout));
  } catch (const Error&) {
    return false;
  }
}

bool is_refused(const std::string& address, int port) {
  const auto place = numeric(address, port);
  const Socket socket(::socket(place->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval limit{.tv_sec = 0, .tv_usec = 50'000};
  setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  return connect(socket.get(), place->ai_addr, place->ai_addrlen) != 0 && errno == ECONNREFUSED;
}

Socket accept_from(const Socket& listener, std::chrono::milliseconds timeout) {
  pollfd polled{.fd = listener.get(), .events = POLLIN, .revents = 0};
  if (poll(&polled, 1, static_cast<int>(timeout.count())) <= 0) {
    return Socket();
  }
  Socket socket(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
  keep_alive(socket);
  return socket;
}

bool send_all(const Socket& socket, const void* data, std::size_t size) {
  return send(socket.get(), data, size, MSG_NOSIGNAL) == static_cast<ssize_t>(size);
}

bool receive_all(const Socket& socket, void* data, std::size_t size) {
  return recv(socket.get(), data, size, MSG_WAITALL) == static_cast<ssize_t>(size);
}

}  // namespace rhea
