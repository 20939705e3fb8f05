#include "rhea/ft/groups/wait_monitor.h"

#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/peer_watch.h"

#include <condition_variable>
#include <mutex>

namespace rhea {

WaitMonitor::WaitMonitor(const PeerWatch& peers) : thread_([this, &peers](const std::stop_token& stop) { watch(peers, stop); }) {}

void WaitMonitor::run(const std::function<void()>& collective) {
  waiting_since_ = std::chrono::steady_clock::now();
  try {
    collective();
  } catch (...) {
    waiting_since_ = kNotWaiting;
    throw;
  }
  waiting_since_ = kNotWaiting;
}

void WaitMonitor::watch(const PeerWatch& peers, const std::stop_token& stop) const {
  using std::chrono::seconds;
  constexpr std::chrono::milliseconds kTick{250};
  constexpr seconds kPatienceAfterSignal{5};
  constexpr seconds kFirstReport{10};
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  seconds next_report = kFirstReport;
  while (!stopped.wait_for(lock, stop, kTick, [&stop] { return stop.stop_requested(); })) {
    const auto waited = std::chrono::duration_cast<seconds>(std::chrono::steady_clock::now() - waiting_since_.load());
    if (stop_requested() && waited >= kPatienceAfterSignal) {
      log_info("stopping without the other replicas, after waiting {} s for them", waited.count());
      peers.break_off();
      return;
    }
    if (waited < kFirstReport) {
      next_report = kFirstReport;
    } else if (waited >= next_report) {
      log_info("waited {} s for another replica, which may be computing, loading data, saving or healing", waited.count());
      next_report = 2 * waited;
    }
  }
}

}  // namespace rhea
