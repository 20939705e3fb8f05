#include "rhea/serve/peer_socket.h"

#include "rhea/core/text.h"

#include <netdb.h>
#include <poll.h>
#include <sys/select.h>
#include <sys/socket.h>

#include <array>

namespace rhea::serve {
namespace {

// `query` is getsockname or getpeername.
SocketAddress address_of(int descriptor, int (*query)(int, sockaddr*, socklen_t*)) {
  sockaddr_storage storage{};
  socklen_t size = sizeof(storage);
  auto* address = reinterpret_cast<sockaddr*>(&storage);
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  if (query(descriptor, address, &size) != 0 ||
      getnameinfo(address, size, host.data(), host.size(), port.data(), port.size(), NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return {};
  }
  return {host.data(), parse_number<int>(port.data()).value_or(-1)};
}

}  // namespace

SocketAddress local_address_of(int descriptor) {
  return address_of(descriptor, getsockname);
}

SocketAddress remote_address_of(int descriptor) {
  return address_of(descriptor, getpeername);
}

PeerSocket::PeerSocket(int local_port, const std::string& remote_address, int remote_port) {
  for (int descriptor = 0; descriptor < FD_SETSIZE; ++descriptor) {  // the limit on connections keeps them below
    const SocketAddress remote = remote_address_of(descriptor);
    if (remote.port == remote_port && remote.host == remote_address && local_address_of(descriptor).port == local_port) {
      descriptor_ = descriptor;
      return;
    }
  }
}

bool PeerSocket::is_connected() const {
  pollfd hangup{.fd = descriptor_, .events = POLLRDHUP, .revents = 0};
  return descriptor_ >= 0 && poll(&hangup, 1, /*timeout=*/0) <= 0;  // a reset connection has no peer, so it was not found
}

}  // namespace rhea::serve
