#include "rhea/ft/replicas/link_watch.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/socket.h"
#include "rhea/distributed/addresses.h"
#include "rhea/ft/replicas/network.h"
#include "rhea/ft/wire/wire.h"

#include <future>

namespace rhea {
namespace {

bool accepts_connections(const std::string& address) {
  constexpr std::chrono::milliseconds kPatience{3500};  // TCP tries three times
  try {
    const HostPort peer = parse_address(address);
    return can_connect(find_route(peer.host).to, peer.port, kPatience);  // torchft's replicas advertise host names
  } catch (const Error&) {
    return false;
  }
}

std::vector<bool> connect_to_each(const std::vector<ft::Member>& members, std::string ft::Member::* address) {
  std::vector<std::future<bool>> attempts;
  attempts.reserve(members.size());
  for (const ft::Member& member : members) {
    attempts.push_back(std::async(std::launch::async, accepts_connections, member.*address));
  }
  std::vector<bool> reached;
  std::ranges::transform(attempts, std::back_inserter(reached), &std::future<bool>::get);
  return reached;
}

}  // namespace

LinkWatch::LinkWatch(ft::LighthouseClient& lighthouse)
    : lighthouse_(&lighthouse), pulse_(std::chrono::seconds(1), [this](std::chrono::seconds /*waited*/) { probe_again(); }) {}

bool LinkWatch::probe(const std::vector<ft::Member>& members) {
  return update_links(members, /*adds_failures=*/true);
}

std::unique_ptr<Pulse> LinkWatch::watch_for_stalls(const std::vector<ft::Member>& members,
                                                   const std::atomic<std::int64_t>& attempts, const PeerWatch& peers,
                                                   std::chrono::seconds timeout) {
  const auto check = [this, members, &attempts, &peers, seen = attempts.load()](std::chrono::seconds /*waited*/) mutable {
    const bool has_stalled = std::exchange(seen, attempts.load()) == attempts;
    if (has_stalled && !probe(members)) {
      peers.break_off();
    }
  };
  return std::make_unique<Pulse>(std::max(timeout / 4, std::chrono::seconds(2)), check);
}

bool LinkWatch::update_links(const std::vector<ft::Member>& members, bool adds_failures) {
  const std::vector<bool> reached = connect_to_each(members, probed_address_);
  const std::scoped_lock lock(mutex_);
  for (std::size_t i = 0; i < members.size(); ++i) {
    const std::string name = ft::name_of(members[i].replica_id);
    if (reached[i]) {
      unreachable_.erase(members[i].replica_id);
    } else if (adds_failures && unreachable_.try_emplace(members[i].replica_id, members[i]).second) {
      log_warning("cannot connect to {} at {}. If it is running, check the network: replicas need all TCP ports of each other",
                  name, members[i].*probed_address_.load());
    }
  }
  std::vector<std::string> ids;
  std::ranges::transform(unreachable_, std::back_inserter(ids), [](const auto& entry) { return entry.first; });
  lighthouse_->set_unreachable(ids);
  return std::ranges::count(reached, false) == 0;
}

void LinkWatch::probe_again() {
  std::vector<ft::Member> members;
  {
    const std::scoped_lock lock(mutex_);
    std::ranges::transform(unreachable_, std::back_inserter(members), [](const auto& entry) { return entry.second; });
  }
  update_links(members, /*adds_failures=*/false);  // one may have been forgotten meanwhile
}

void LinkWatch::forget_replaced(const std::vector<ft::Member>& members) {
  const std::scoped_lock lock(mutex_);
  for (const ft::Member& member : members) {
    std::erase_if(unreachable_,
                  [&member](const auto& entry) { return ft::name_of(entry.first) == ft::name_of(member.replica_id); });
  }
}

}  // namespace rhea
