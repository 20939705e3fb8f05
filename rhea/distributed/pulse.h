// Ends waits that have no timeout: while a Pulse lives, a rank that stops answering counts as lost.
#pragma once

#include "rhea/distributed/peer_watch.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace rhea {

class Pulse {
 public:
  // Asks all ranks once in each `period`. The watch must outlive it.
  Pulse(const PeerWatch& watch, std::chrono::seconds period)
      : thread_([&watch, period](const std::stop_token& ends) {
          std::mutex mutex;
          std::condition_variable_any woken;
          std::unique_lock lock(mutex);
          while (!woken.wait_for(lock, ends, period, [&] { return ends.stop_requested(); }) &&
                 !watch.lost(std::chrono::seconds(0))) {
            watch.find_silent();
          }
        }) {}

 private:
  std::jthread thread_;
};

}  // namespace rhea
