// Finds the rank that a GPU waits for in vain.
//
// NCCL's wait() only orders streams. The host blocks later, at any synchronization or when the launch queue is full, so a thread
// watches the stream instead: while it is behind a collective, this rank counts as waiting.
#pragma once

#include "rhea/distributed/peer_watch.h"

#include <c10/core/Event.h>

#include <chrono>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>

namespace rhea {

class StreamWatch {
 public:
  // If no collective finishes for `timeout`, a rank counts as lost, which aborts all communicators.
  StreamWatch(c10::Device gpu, std::shared_ptr<PeerWatch> peers, std::chrono::seconds timeout);

  // Notes that the current stream now waits for a collective. Thread-safe.
  void add_wait();

 private:
  enum class Progress { kIdle, kAdvanced, kBlocked };
  Progress poll_events();
  void watch(const std::stop_token& stop);
  void give_up() const;

  c10::Device gpu_;
  std::shared_ptr<PeerWatch> peers_;
  std::chrono::seconds timeout_;
  std::mutex mutex_;
  std::deque<c10::Event> events_;  // one behind each wait
  std::jthread thread_;
};

}  // namespace rhea
