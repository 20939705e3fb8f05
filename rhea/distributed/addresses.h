// Chooses the address of this host that the other ranks connect to.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace c10d {
class Store;
}

namespace rhea {

struct Interface {
  std::string name;     // "eth0"
  std::string address;  // numeric
};

// The interfaces named by GLOO_SOCKET_IFNAME ("eth0,ib0"). Throws UsageError for one that is not among `available`.
std::vector<Interface> named_interfaces(std::string_view names, const std::vector<Interface>& available);

// How this host reaches another: the addresses at both ends.
struct Route {
  std::string from, to;
};
// Throws Error when the name has no address or no interface leads there.
Route find_route(const std::string& host);

// The interface that leads to the master. On the master's own host that is often a loopback address (Debian's /etc/hosts maps the
// host's name to 127.0.1.1), which other hosts cannot reach: if there are other hosts, it is the address at which they reach the
// master. Throws Error if this host does not have that address.
Interface choose_interface(const Route& to_master, const std::optional<std::string>& master_from_outside,
                           const std::vector<Interface>& available);

// The interfaces to use: those of GLOO_SOCKET_IFNAME if it is set, else the one above. Called by all ranks.
std::vector<Interface> find_own_interfaces(c10d::Store& store, int size, const std::string& master, std::chrono::seconds timeout);

// Makes that choice where the peers are not known yet. If the server is on this host, it is an address at which other hosts reach
// the server. It is loopback if there is none, or if the server is given as a numeric loopback address.
std::string find_own_address(const std::string& server, int port);

bool is_loopback(std::string_view address);

}  // namespace rhea
