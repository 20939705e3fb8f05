// Decides when a thread should run its tasks alone. An OpenMP region waits for every thread of the team, so beside busy processes
// the team mostly spins for threads that have no core. The governor pauses a team that is no faster than one thread would be.
#pragma once

#include <algorithm>
#include <chrono>

namespace rhea::ops::cpu {

class TeamGovernor {
 public:
  using Clock = std::chrono::steady_clock;

  [[nodiscard]] Clock::time_point paused_until() const { return paused_until_; }

  // Records a region in which the team's threads together spent `busy` on tasks.
  void record(Clock::time_point begin, Clock::time_point end, Clock::duration busy) {
    elapsed_ += end - begin;
    busy_ += busy;
    if (elapsed_ < kWindow) {
      return;
    }
    if (busy_ > elapsed_) {
      strikes_ = std::max(strikes_ - 1, 0);
    } else {
      strikes_ = std::min(strikes_ + 1, kMostStrikes);
      if (strikes_ > 1) {  // one slow window may be a passing interruption
        paused_until_ = end + kWindow * (1 << (strikes_ - 1));
      }
    }
    elapsed_ = busy_ = {};
  }

 private:
  static constexpr std::chrono::milliseconds kWindow{8};
  static constexpr int kMostStrikes = 6;

  Clock::duration elapsed_{}, busy_{};
  Clock::time_point paused_until_;
  int strikes_ = 0;
};

}  // namespace rhea::ops::cpu
