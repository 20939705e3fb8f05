#include "rhea/eval/hosted/request_gate.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"

#include <algorithm>
#include <thread>

namespace rhea {
namespace {

constexpr std::chrono::milliseconds kStopCheckInterval(20);

void throw_if_stopped(const std::stop_token& stop) {
  if (stop_requested() || stop.stop_requested()) {
    throw Stopped("stopped while waiting for a hosted model");
  }
}

}  // namespace

RequestGate::Clock::time_point RequestGate::enter(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  throw_if_stopped(stop);
  while (in_flight_ >= window_ || Clock::now() < pause_end_) {
    has_room_.wait_for(lock, kStopCheckInterval);
    throw_if_stopped(stop);
  }
  ++in_flight_;
  return Clock::now();
}

void RequestGate::leave() {
  const std::scoped_lock lock(mutex_);
  --in_flight_;
  has_room_.notify_one();
}

void RequestGate::note_success() {
  const std::scoped_lock lock(mutex_);
  window_ = std::min(window_ + 1, concurrency_);
  pauses_ = 0;
  limited_since_.reset();
}

bool RequestGate::note_rate_limit(Clock::time_point sent, std::chrono::milliseconds wish) {
  constexpr std::chrono::seconds kPatience(75);  // outlasts a limit per minute
  constexpr std::chrono::seconds kLongestWish(300);
  constexpr int kMostDoublings = 4;
  const std::scoped_lock lock(mutex_);
  const Clock::time_point now = Clock::now();
  const Clock::time_point since = limited_since_.value_or(now);
  if (wish > kLongestWish || (pauses_ > 1 && sent - since > kPatience)) {
    return false;
  }
  limited_since_ = since;
  if (sent >= pause_end_) {  // else it was on its way when the last pause began
    if (wish.count() == 0) {
      wish = std::chrono::seconds(1 << std::min(pauses_, kMostDoublings));
    }
    if (wish > std::chrono::seconds(5)) {
      log_info("the server limits the rate: waiting for {} s", wish.count() / 1000);
    }
    window_ = std::max<std::int64_t>(1, window_ / 2);
    ++pauses_;
  }
  pause_end_ = std::max(pause_end_, now + wish);
  return true;
}

void pause_for(std::chrono::milliseconds duration, const std::stop_token& stop) {
  for (const auto end = RequestGate::Clock::now() + duration; RequestGate::Clock::now() < end;) {
    throw_if_stopped(stop);
    std::this_thread::sleep_for(kStopCheckInterval);
  }
}

}  // namespace rhea
