// Watches a replica's waits for other replicas. It logs long waits, and ends them after a stop signal, so that the replica saves
// before a scheduler kills it.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <thread>

namespace rhea {

class PeerWatch;

class WaitMonitor {
 public:
  // `peers` must outlive the monitor.
  explicit WaitMonitor(const PeerWatch& peers);

  // Calls `collective`, whose group uses `peers`. A wait that the monitor ends throws as if a peer were lost.
  void run(const std::function<void()>& collective);

 private:
  using TimePoint = std::chrono::steady_clock::time_point;
  static constexpr TimePoint kNotWaiting = TimePoint::max();

  void watch(const PeerWatch& peers, const std::stop_token& stop) const;

  std::atomic<TimePoint> waiting_since_ = kNotWaiting;
  std::jthread thread_;
};

}  // namespace rhea
