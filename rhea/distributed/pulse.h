// Accompanies a wait that has no timeout: finds ranks that stop answering, or says what is taking so long.
#pragma once

#include "rhea/distributed/peer_watch.h"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

namespace rhea {

class Pulse {
 public:
  // Calls `beat` on another thread after each `period`, with the sum of the periods so far.
  Pulse(std::chrono::seconds period, std::function<void(std::chrono::seconds)> beat)
      : thread_([period, call = std::move(beat)](const std::stop_token& ends) {
          std::mutex mutex;
          std::condition_variable_any woken;
          std::unique_lock lock(mutex);
          for (auto waited = period; !woken.wait_for(lock, ends, period, [&] { return ends.stop_requested(); });
               waited += period) {
            call(waited);
          }
        }) {}

  // Asks all ranks once in each `period`; a rank that does not answer counts as lost. The watch must outlive it.
  Pulse(const PeerWatch& watch, std::chrono::seconds period)
      : Pulse(period, [&watch](std::chrono::seconds /*waited*/) { watch.find_silent(); }) {}

 private:
  std::jthread thread_;
};

}  // namespace rhea
