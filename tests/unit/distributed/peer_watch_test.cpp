#include "rhea/distributed/peer_watch.h"

#include <ATen/core/ivalue.h>
#include <ATen/core/jit_type.h>
#include <gtest/gtest.h>
#include <torch/csrc/distributed/c10d/HashStore.hpp>

#include <barrier>
#include <thread>
#include <vector>

namespace rhea {
namespace {

// One rank's liveness check also answers those that the others have just begun.
TEST(PeerWatchChecks, OverlappingOnesLoseNoBusyRank) {
  constexpr int kWatches = 4;
  const auto store = c10::make_intrusive<c10d::HashStore>();
  const auto work = c10::make_intrusive<c10::ivalue::Future>(c10::NoneType::get());
  std::barrier together(kWatches + 1);
  std::vector<std::jthread> ranks;
  ranks.reserve(kWatches);
  for (int rank = 0; rank < kWatches; ++rank) {
    ranks.emplace_back([&, rank] {
      const PeerWatch watch(*store, rank, kWatches, "127.0.0.1", std::chrono::seconds(60));
      together.arrive_and_wait();
      EXPECT_TRUE(watch.wait(*work, /*patience=*/std::chrono::milliseconds(0))) << rank;
      together.arrive_and_wait();
    });
  }
  together.arrive_and_wait();
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  work->markCompleted();
  together.arrive_and_wait();
}

}  // namespace
}  // namespace rhea
