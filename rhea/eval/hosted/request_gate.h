// Paces the threads that ask one server. A rate limit pauses them all and halves the requests at a time; a success adds one.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <stop_token>

namespace rhea {

class RequestGate {
 public:
  using Clock = std::chrono::steady_clock;

  explicit RequestGate(std::int64_t concurrency) : concurrency_(concurrency), window_(concurrency) {}

  // Waits until a request may be sent, and returns that time. Throws Stopped as pause_for() does.
  Clock::time_point enter(const std::stop_token& stop);
  void leave();

  void note_success();
  // `wish` is the server's pause, or 0. Returns false if the limit is not one that passes within minutes.
  bool note_rate_limit(Clock::time_point sent, std::chrono::milliseconds wish);

 private:
  std::mutex mutex_;
  std::condition_variable has_room_;
  std::int64_t concurrency_;
  std::int64_t window_;
  std::int64_t in_flight_ = 0;
  int pauses_ = 0;                                  // since the last success
  std::optional<Clock::time_point> limited_since_;  // likewise
  Clock::time_point pause_end_;
};

// Throws Stopped after a signal, and when `stop` asks for it.
void pause_for(std::chrono::milliseconds duration, const std::stop_token& stop);

}  // namespace rhea
