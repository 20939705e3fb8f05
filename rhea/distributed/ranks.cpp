#include "rhea/distributed/ranks.h"

#include "rhea/core/process/descriptor_limit.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/nccl.h"

#include <torch/csrc/distributed/c10d/Backend.hpp>

#include <algorithm>
#include <utility>

namespace rhea {

std::shared_ptr<PeerWatch> connect_peer_watch(c10d::Store& store, int rank, int size, const GlooOptions& gloo,
                                              std::chrono::seconds to_meet) {
  reserve_descriptors(size, /*per_rank=*/1);
  hold_stop_signals();  // a signal would interrupt the ranks' greetings, which take milliseconds
  auto watch = std::make_shared<PeerWatch>(store, rank, size, gloo.addresses.front(), to_meet);
  release_stop_signals();
  return watch;
}

Ranks::Ranks() : all_(single_rank_group()) {}

Ranks::Ranks(std::shared_ptr<c10d::Store> store, int rank, int size, GlooOptions gloo, std::chrono::seconds to_meet,
             std::optional<at::Device> native)
    : store_(std::move(store)), gloo_(std::move(gloo)), native_(native) {
  if (!gloo_.watch) {
    gloo_.watch = connect_peer_watch(*store_, rank, size, gloo_, to_meet);
  }
  all_ = make_group("world", rank, size);
}

std::shared_ptr<ProcessGroup> Ranks::make_group(const std::string& name, int rank, int size) const {
  auto group = make_gloo_group(store_, name, rank, size, gloo_);
  if (!native_) {
    return group;
  }
  const BackendFactory gloo_backends = [store = store_, gloo = gloo_](const std::string& backend, int member, int members) {
    return make_gloo_backend(store, "native/" + backend, member, members, gloo);
  };
  constexpr std::chrono::seconds kToFindHanging{60};  // before NCCL's watchdog aborts the process
  const std::chrono::seconds watchdog = gloo_.watch->startup_timeout(gloo_.timeout) + kToFindHanging;
  return make_native_group(std::move(group), name, *native_, native_->is_cpu() ? gloo_backends : nccl_backends(store_, watchdog),
                           gloo_.watch, gloo_.timeout);
}

std::shared_ptr<ProcessGroup> Ranks::subgroup(const std::string& name, const std::vector<int>& members) const {
  if (members.size() == 1) {
    return single_rank_group();
  }
  if (static_cast<int>(members.size()) == size()) {
    return all_;
  }
  const auto place = static_cast<int>(std::ranges::find(members, rank()) - members.begin());
  return make_group(name, place, static_cast<int>(members.size()));
}

std::shared_ptr<ProcessGroup> Ranks::background_group(const std::string& name) const {
  if (size() == 1) {
    return single_rank_group();
  }
  GlooOptions options = gloo_;
  options.waits_for_ever = options.collectives_wait_too = true;
  return make_gloo_group(store_, name, rank(), size(), options);
}

}  // namespace rhea
