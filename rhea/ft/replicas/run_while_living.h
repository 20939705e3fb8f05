// Meeting others of whom one may end meanwhile. libtorch and Gloo would wait for it until their time is over.
#pragma once

#include "rhea/core/stop_signal.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <future>
#include <thread>
#include <type_traits>
#include <utility>

namespace rhea {

// Calls `meet` on a thread of its own. `require_living` is called at growing intervals; when it throws, so does this function,
// and the thread is left behind until it ends by itself. A stop signal ends a slow rendezvous in the same way.
template <class Meet>
std::invoke_result_t<Meet> run_while_living(Meet meet, const std::function<void()>& require_living) {
  std::packaged_task<std::invoke_result_t<Meet>()> task(std::move(meet));
  auto met = task.get_future();
  std::thread(std::move(task)).detach();
  // c10d's store makes a reverse DNS lookup for every connection, so frequent probes would keep a slow store from catching up.
  constexpr std::chrono::milliseconds kLongestPause{1000};
  std::chrono::milliseconds pause{20};
  while (met.wait_for(pause) != std::future_status::ready) {
    require_living();
    if (pause == kLongestPause && stop_requested()) {
      fail("this replica was asked to stop");
    }
    pause = std::min(2 * pause, kLongestPause);
  }
  return met.get();
}

}  // namespace rhea
