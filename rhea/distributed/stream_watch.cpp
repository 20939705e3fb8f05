#include "rhea/distributed/stream_watch.h"

#include "rhea/core/log.h"
#include "rhea/distributed/torch_error.h"

#include <c10/core/impl/VirtualGuardImpl.h>

#include <optional>
#include <utility>

namespace rhea {

StreamWatch::StreamWatch(c10::Device gpu, std::shared_ptr<PeerWatch> peers, std::chrono::seconds timeout)
    : gpu_(gpu), peers_(std::move(peers)), timeout_(timeout) {
  thread_ = std::jthread([this](const std::stop_token& stop) {
    try {
      watch(stop);
    } catch (const c10::Error& error) {  // the thread that computes gets the same CUDA error
      log_warning("cannot watch {}: {}", gpu_.str(), reason_of(error));
    }
  });
}

void StreamWatch::add_wait() {
  c10::Event event(gpu_.type());
  event.record(c10::impl::VirtualGuardImpl(gpu_.type()).getStream(gpu_));
  const std::scoped_lock lock(mutex_);
  events_.push_back(std::move(event));
}

StreamWatch::Progress StreamWatch::poll_events() {
  const std::scoped_lock lock(mutex_);
  Progress progress = Progress::kBlocked;
  while (!events_.empty() && events_.front().query()) {
    events_.pop_front();
    progress = Progress::kAdvanced;
  }
  return events_.empty() ? Progress::kIdle : progress;
}

void StreamWatch::watch(const std::stop_token& stop) {
  constexpr std::chrono::milliseconds kInterval{50};
  c10::impl::VirtualGuardImpl(gpu_.type()).setDevice(gpu_);
  std::optional<PeerWatch::Waiting> waiting;
  auto last_progress = std::chrono::steady_clock::now();
  while (!stop.stop_requested() && !peers_->lost(kInterval)) {
    const Progress progress = poll_events();
    const auto now = std::chrono::steady_clock::now();
    if (progress == Progress::kIdle) {
      waiting.reset();
    } else if (!waiting) {
      waiting.emplace(*peers_);
    }
    if (progress != Progress::kBlocked) {
      last_progress = now;
    } else if (now - last_progress > peers_->current_timeout(timeout_)) {
      give_up();
    }
  }
}

void StreamWatch::give_up() const {
  if (peers_->find_hanging()) {
    return;
  }
  log_error("a collective on {} took longer than {} = {}, though all ranks take part in it", gpu_.str(),
            peers_->timeout_key(timeout_), peers_->current_timeout(timeout_).count());
  peers_->break_off();
}

}  // namespace rhea
