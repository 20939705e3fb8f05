#include "rhea/distributed/addresses.h"

#include "rhea/core/descriptor.h"
#include "rhea/core/error.h"
#include "rhea/core/socket.h"
#include "rhea/distributed/rendezvous.h"

#include <fmt/ranges.h>
#include <torch/csrc/distributed/c10d/Store.hpp>

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>

namespace rhea {
namespace {

std::string to_text(const sockaddr* address) {
  char text[NI_MAXHOST] = "";
  const socklen_t length = address->sa_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  getnameinfo(address, length, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
  return text;
}

// Connecting a datagram socket sends nothing; it asks the kernel for the route.
std::optional<Route> ask_kernel(const addrinfo& target) {
  const Descriptor probe(socket(target.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_storage own{};
  socklen_t length = sizeof own;
  if (connect(probe.get(), target.ai_addr, target.ai_addrlen) != 0 ||
      getsockname(probe.get(), reinterpret_cast<sockaddr*>(&own), &length) != 0) {
    return std::nullopt;
  }
  return Route{to_text(reinterpret_cast<const sockaddr*>(&own)), to_text(target.ai_addr)};
}

std::string list_of(const std::vector<Interface>& available) {
  std::vector<std::string> words;
  for (const Interface& it : available) {
    words.push_back(fmt::format("{} ({})", it.name, it.address));
  }
  return fmt::format("{}", fmt::join(words, ", "));
}

// Those that are up, with each of their addresses: IPv4 first, then IPv6.
std::vector<Interface> list_interfaces() {
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) {
    fail("cannot list the network interfaces: {}", std::strerror(errno));
  }
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(first, freeifaddrs);
  std::vector<Interface> found;
  for (const int family : {AF_INET, AF_INET6}) {
    for (const ifaddrs* entry = first; entry != nullptr; entry = entry->ifa_next) {
      if (entry->ifa_addr != nullptr && entry->ifa_addr->sa_family == family && (entry->ifa_flags & IFF_UP) != 0) {
        found.push_back({entry->ifa_name, to_text(entry->ifa_addr)});
      }
    }
  }
  return found;
}

std::vector<Interface> interfaces_of_environment() {
  const char* names = std::getenv("GLOO_SOCKET_IFNAME");
  return names != nullptr && *names != '\0' ? named_interfaces(names, list_interfaces()) : std::vector<Interface>();
}

// Returns this host's addresses other than loopback and link-local ones, that of the default route first.
std::vector<std::string> outward_addresses() {
  std::vector<std::string> addresses;
  try {
    addresses.push_back(find_route("192.0.2.1").from);  // reserved for documentation, and nothing is sent
  } catch (const Error&) {                              // NOLINT(bugprone-empty-catch): there is no default route
  }
  std::ranges::transform(list_interfaces(), std::back_inserter(addresses), &Interface::address);
  std::erase_if(addresses, [](const std::string& address) { return is_loopback(address) || address.starts_with("fe80"); });
  return addresses;
}

}  // namespace

std::vector<Interface> named_interfaces(std::string_view names, const std::vector<Interface>& available) {
  std::vector<Interface> chosen;
  for (std::size_t begin = 0; begin <= names.size();) {
    const std::size_t end = std::min(names.find(',', begin), names.size());
    const std::string_view name = names.substr(begin, end - begin);
    const auto found = std::ranges::find(available, name, &Interface::name);
    if (found == available.end()) {
      fail_usage("environment: GLOO_SOCKET_IFNAME={}: no interface \"{}\" is up here; available: {}", names, name,
                 list_of(available));
    }
    chosen.push_back(*found);
    begin = end + 1;
  }
  return chosen;
}

Route find_route(const std::string& host) {
  // Both ends must choose the same kind of address: IPv4 where there is one.
  std::string reason;
  for (const int family : {AF_INET, AF_INET6}) {
    addrinfo hints{}, *first = nullptr;
    hints.ai_family = family;
    hints.ai_socktype = SOCK_DGRAM;
    if (const int error = getaddrinfo(host.c_str(), "1", &hints, &first); error != 0) {
      reason = gai_strerror(error);
      continue;
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(first, freeaddrinfo);
    for (const addrinfo* target = first; target != nullptr; target = target->ai_next) {
      if (auto route = ask_kernel(*target)) {
        return *route;
      }
      reason = std::strerror(errno);
    }
  }
  fail("{}: this host cannot reach that address: {}", host, reason);
}

Interface choose_interface(const Route& to_master, const std::optional<std::string>& master_from_outside,
                           const std::vector<Interface>& available) {
  const bool others_elsewhere = is_loopback(to_master.from) && master_from_outside;
  const std::string& address = others_elsewhere ? *master_from_outside : to_master.from;
  const auto found = std::ranges::find(available, address, &Interface::address);
  if (found != available.end()) {
    return *found;
  }
  if (others_elsewhere) {
    fail(
        "MASTER_ADDR is {} for other hosts, but this host has no such address. Set GLOO_SOCKET_IFNAME to the network interface "
        "that leads to the other hosts; available: {}",
        address, list_of(available));
  }
  return {"", address};  // 127.0.1.1 belongs to no interface by name
}

std::vector<Interface> find_own_interfaces(c10d::Store& store, int size, const std::string& master,
                                           std::chrono::seconds timeout) {
  constexpr const char* kMasterFromOutside = "master_from_outside";
  const std::vector<Interface> available = list_interfaces();
  if (auto named = interfaces_of_environment(); !named.empty()) {
    meet(store, "routes", size, timeout);
    return named;
  }
  const Route route = find_route(master);
  if (!is_loopback(route.from)) {
    store.set(kMasterFromOutside, route.to);
  }
  meet(store, "routes", size, timeout);
  std::optional<std::string> from_outside;
  if (store.check({kMasterFromOutside})) {
    from_outside = store.get_to_str(kMasterFromOutside);
  }
  return {choose_interface(route, from_outside, available)};
}

bool is_loopback(std::string_view address) {
  return address.starts_with("127.") || address == "::1";
}

std::string find_own_address(const std::string& server, int port) {
  if (const auto named = interfaces_of_environment(); !named.empty()) {
    return named.front().address;
  }
  const Route route = find_route(server);
  if (!is_loopback(route.from) || is_loopback(server)) {
    return route.from;
  }
  const bool is_down = is_refused(route.to, port);
  for (const std::string& address : outward_addresses()) {
    if (is_down ? server != "localhost" : !is_refused(address, port)) {
      return address;
    }
  }
  return route.from;
}

}  // namespace rhea
