// What a replica's training thread is doing. Heartbeats come from another thread, so alone they say nothing about it.
#pragma once

#include "rhea/ft/lighthouse/quorum.h"

#include <atomic>
#include <chrono>

namespace rhea::ft {

struct ActivityReport {
  std::chrono::milliseconds timeout{0};  // how long it is willing to wait; 0: it reports nothing, like a Python replica
  std::chrono::milliseconds waiting{0};  // for other replicas or a quorum
  std::chrono::milliseconds busy{0};     // since it last waited or showed progress
  bool is_paused = false;                // it wants the others to go on without it for now
};

// All members may be called from any thread.
class Activity {
 public:
  // While one lives, the replica waits for others.
  class Wait {
   public:
    explicit Wait(Activity& activity) : activity_(&activity) {
      activity_->note_progress();
      ++activity_->waits_;
    }
    ~Wait() {
      activity_->note_progress();
      --activity_->waits_;
    }
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;

   private:
    Activity* activity_;
  };

  explicit Activity(std::chrono::milliseconds timeout) : timeout_(timeout) {}

  void note_progress() { since_ = Clock::now(); }
  void set_paused(bool is_paused) { is_paused_ = is_paused; }

  [[nodiscard]] ActivityReport report() const {
    const bool is_waiting = waits_ > 0;
    const auto elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - since_.load());
    if (is_waiting) {
      return {.timeout = timeout_, .waiting = elapsed};
    }
    return {.timeout = timeout_, .busy = elapsed, .is_paused = is_paused_};
  }

 private:
  std::chrono::milliseconds timeout_;
  std::atomic<Clock::time_point> since_ = Clock::now();
  std::atomic<int> waits_ = 0;
  std::atomic<bool> is_paused_ = false;
};

}  // namespace rhea::ft
