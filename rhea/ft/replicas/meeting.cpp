#include "rhea/ft/replicas/meeting.h"

#include "rhea/core/error.h"
#include "rhea/distributed/pulse.h"
#include "rhea/distributed/store.h"
#include "rhea/ft/replicas/run_while_living.h"
#include "rhea/parallel/layout.h"

#include <chrono>
#include <future>
#include <utility>

namespace rhea {
namespace {

using Clock = std::chrono::steady_clock;

Mesh connect_mesh(const Ranks& ranks, const MeetingPlace& place) {
  if (ranks.size() < place.size) {
    return {ranks, {{std::string(kCounterpartDim), ranks.size()}}};
  }
  Mesh mesh(ranks, place.dims);
  parallel_groups(ranks.group(), mesh);  // connects them now, while a lost peer is noticed
  return mesh;
}

std::unique_ptr<MetRanks> meet_nobody(const MeetingPlace& place) {
  const Ranks alone;
  return std::make_unique<MetRanks>(alone, connect_mesh(alone, place), std::vector{place.address});
}

// They share the quorum's peer watch, so the loss of any replica ends their waits.
std::unique_ptr<MetRanks> connect_workers(const MeetingPlace& place, int stride, c10d::Store& store, const GlooOptions& gloo,
                                          std::chrono::seconds timeout) {
  if (place.size == stride) {
    return meet_nobody(place);
  }
  const auto own_keys = with_prefix(fmt::format("workers/rank-{}", place.rank % stride), store);
  Ranks ranks(own_keys, place.rank / stride, place.size / stride, gloo, timeout);
  Mesh mesh = connect_mesh(ranks, place);
  return std::make_unique<MetRanks>(std::move(ranks), std::move(mesh));
}

// Publishes the peer watch as soon as it exists, since the rest may block for a long time.
MetQuorum connect(const MeetingPlace& place, const std::optional<MeetingPlace>& workers, int stride, std::chrono::seconds timeout,
                  std::promise<std::weak_ptr<PeerWatch>>& watch) {
  const auto store = connect_store(place.store.host, place.store.port, place.prefix, timeout);
  GlooOptions gloo = place.gloo;
  gloo.watch = connect_peer_watch(*store, place.rank, place.size, gloo, timeout);
  watch.set_value(gloo.watch);
  const Pulse pulse(*gloo.watch, std::chrono::seconds(1));
  const auto own_keys = with_prefix(fmt::format("rank-{}", place.rank % stride), *store);
  Ranks ranks(own_keys, place.rank / stride, place.size / stride, gloo, timeout);
  std::string shape;
  for (const MeshDim& dim : place.dims) {
    shape += fmt::format(" {}={}", dim.name, dim.size);
  }
  std::vector<std::string> addresses = all_gather(ranks.group(), place.address + shape);
  for (std::string& said : addresses) {
    if (!said.ends_with(shape)) {  // counterparts would hold different shards
      fail_usage("the replica groups shard their models in different ways ({}, but{}): give all the same parallelism.* settings",
                 said, shape);
    }
    said.resize(said.size() - shape.size());
  }
  Mesh mesh = connect_mesh(ranks, place);
  return {.all = std::make_unique<MetRanks>(std::move(ranks), std::move(mesh), std::move(addresses)),
          .workers = workers ? connect_workers(*workers, stride, *store, gloo, timeout) : nullptr};
}

// A process that is stopped or cut off keeps its ports open, and calls to its store have no timeout. Gloo may need long to
// connect many ranks, so the deadline applies only until the peer watch can tell a silent rank from a slow one.
void require_responsive(const std::shared_future<std::weak_ptr<PeerWatch>>& published, Clock::time_point deadline) {
  if (published.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    if (Clock::now() > deadline) {
      fail(
          "the replica that hosts the store does not respond. If it is running, its DNS lookups may be slow: see RES_OPTIONS in "
          "rhea/ft/README.md");
    }
    return;
  }
  if (const auto watch = published.get().lock(); watch && watch->lost(std::chrono::seconds(0))) {
    fail("a replica stopped responding");
  }
}

}  // namespace

MetQuorum meet_quorum(const MeetingPlace& place, const std::optional<MeetingPlace>& workers,
                      const std::function<void()>& require_living, int stride, std::chrono::seconds timeout) {
  if (place.size == stride) {
    return {.all = meet_nobody(place)};
  }
  std::promise<std::weak_ptr<PeerWatch>> watch;
  const auto published = watch.get_future().share();
  const auto deadline = Clock::now() + 2 * timeout;  // to reach the store, then the peers
  const auto check_peers = [&] {
    require_living();
    require_responsive(published, deadline);
  };
  auto meet = [=, watch = std::move(watch)]() mutable { return connect(place, workers, stride, timeout, watch); };
  return run_while_living(std::move(meet), check_peers);
}

}  // namespace rhea
