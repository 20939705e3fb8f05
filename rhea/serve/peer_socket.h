// Notices that a client has disconnected while its response is still being computed. cpp-httplib 0.11 gives a handler only the
// connection's addresses, so the socket is looked up by them.
#pragma once

#include <string>

namespace rhea::serve {

struct SocketAddress {
  std::string host;  // numeric; empty for anything but a connected IP socket
  int port = -1;
};

SocketAddress local_address_of(int descriptor);
SocketAddress remote_address_of(int descriptor);

class PeerSocket {
 public:
  // The connection must stay open on our side for the lifetime of this object.
  PeerSocket(int local_port, const std::string& remote_address, int remote_port);

  [[nodiscard]] bool is_connected() const;

 private:
  int descriptor_ = -1;
};

}  // namespace rhea::serve
