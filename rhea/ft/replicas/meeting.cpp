#include "rhea/ft/replicas/meeting.h"

#include "rhea/core/error.h"
#include "rhea/distributed/pulse.h"
#include "rhea/ft/replicas/run_while_living.h"
#include "rhea/parallel/layout.h"

#include <chrono>
#include <future>
#include <utility>

namespace rhea {
namespace {

// For groups that have just said that they are there.
constexpr std::chrono::seconds kToMeet{5};

using Clock = std::chrono::steady_clock;

// Publishes the peer watch as soon as it exists, since the rest may block for a long time.
std::unique_ptr<MetRanks> connect(const MeetingPlace& place, std::promise<std::weak_ptr<PeerWatch>>& watch) {
  const auto store = connect_store(place.store.host, place.store.port, place.prefix, kToMeet);
  GlooOptions gloo = place.gloo;
  gloo.watch = connect_peer_watch(*store, place.rank, place.size, gloo, kToMeet);
  watch.set_value(gloo.watch);
  const Pulse pulse(*gloo.watch, std::chrono::seconds(1));
  Ranks ranks(store, place.rank, place.size, gloo, kToMeet);
  std::string shape;
  for (const MeshDim& dim : place.dims) {
    shape += fmt::format(" {}={}", dim.name, dim.size);
  }
  std::vector<std::string> addresses = all_gather(ranks.group(), place.address + shape);
  for (std::string& said : addresses) {
    if (!said.ends_with(shape)) {  // they would wait for each other in groups of which some do not exist
      fail_usage("the replica groups shard their models in different ways ({}, but{}): give all the same parallelism.* settings",
                 said, shape);
    }
    said.resize(said.size() - shape.size());
  }
  Mesh mesh(ranks, place.dims);
  parallel_groups(ranks.group(), mesh);  // connects them now, while a lost peer is noticed
  return std::make_unique<MetRanks>(std::move(ranks), std::move(mesh), std::move(addresses));
}

// A process that is stopped or cut off keeps its ports open, and calls to its store have no timeout. Gloo may need long to
// connect many ranks, so the deadline applies only until the peer watch can tell a silent rank from a slow one.
void require_responsive(const std::shared_future<std::weak_ptr<PeerWatch>>& published, Clock::time_point deadline) {
  if (published.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    if (Clock::now() > deadline) {
      fail(
          "the replica that hosts the store does not respond. If it is running, its DNS lookups may be slow: see RES_OPTIONS in "
          "docs/fault_tolerance.md");
    }
    return;
  }
  if (const auto watch = published.get().lock(); watch && watch->lost(std::chrono::seconds(0))) {
    fail("a replica stopped responding");
  }
}

}  // namespace

std::unique_ptr<MetRanks> meet_ranks(const MeetingPlace& place, const std::function<void()>& require_living) {
  if (place.size == 1) {
    const Ranks alone;
    return std::make_unique<MetRanks>(alone, Mesh(alone, place.dims), std::vector{place.address});
  }
  std::promise<std::weak_ptr<PeerWatch>> watch;
  const auto published = watch.get_future().share();
  const auto deadline = Clock::now() + 2 * kToMeet;  // to reach the store, then the peers
  const auto check_peers = [&] {
    require_living();
    require_responsive(published, deadline);
  };
  return run_while_living([place, watch = std::move(watch)]() mutable { return connect(place, watch); }, check_peers);
}

}  // namespace rhea
