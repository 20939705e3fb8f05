// TCP connections for short messages between processes.
#pragma once

#include "rhea/core/descriptor.h"

#include <chrono>
#include <cstddef>
#include <string>

namespace rhea {

using Socket = Descriptor;

// With the port 0, the kernel chooses one. Addresses are numeric.
Socket listen_at(const std::string& address, int port = 0);
// Binds a port on all addresses without listening, for a server that starts later. While the socket is open, the kernel assigns
// the port to nobody else, but a server with SO_REUSEADDR, such as c10d's store, can listen on it.
Socket reserve_port();
// Sets SO_REUSEADDR. HTTP servers use it instead of cpp-httplib's SO_REUSEPORT, which lets two of them share a port unnoticed.
void reuse_address(int socket);
int port_of(const Socket& socket);
// Throws Error when nobody answers within `timeout`.
Socket connect_to(const std::string& address, int port, std::chrono::milliseconds timeout);
bool can_connect(const std::string& address, int port, std::chrono::milliseconds timeout);
// Whether the host is there and says that nobody listens at this port. Takes at most 50 ms.
bool is_refused(const std::string& address, int port);
// The next connection; empty when none comes within `timeout`.
Socket accept_from(const Socket& listener, std::chrono::milliseconds timeout);

// False when the other end is gone or silent for ten seconds.
bool send_all(const Socket& socket, const void* data, std::size_t size);
bool receive_all(const Socket& socket, void* data, std::size_t size);

}  // namespace rhea
