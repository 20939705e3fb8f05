#include "rhea/ft/replicas/meeting.h"

#include "rhea/core/error.h"
#include "rhea/ft/replicas/run_while_living.h"
#include "rhea/parallel/layout.h"

#include <chrono>
#include <utility>

namespace rhea {
namespace {

// For groups that have just said that they are there.
constexpr std::chrono::seconds kToMeet{5};

std::unique_ptr<MetRanks> connect(const MeetingPlace& place) {
  Ranks ranks(connect_store(place.store.host, place.store.port, place.prefix, kToMeet), place.rank, place.size, place.gloo,
              kToMeet);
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

}  // namespace

std::unique_ptr<MetRanks> meet_ranks(const MeetingPlace& place, const std::function<void()>& require_living) {
  if (place.size == 1) {
    const Ranks alone;
    return std::make_unique<MetRanks>(alone, Mesh(alone, place.dims), std::vector{place.address});
  }
  return run_while_living([place] { return connect(place); }, require_living);
}

}  // namespace rhea
