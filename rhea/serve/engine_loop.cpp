#include "rhea/serve/engine_loop.h"

#include "rhea/core/log.h"
#include "rhea/serve/api_error.h"

#include <utility>

namespace rhea::serve {
namespace {

ApiError shutdown_error() {
  return {503, "the server is shutting down"};
}

}  // namespace

Job::Job(Engine& engine, std::vector<Request> requests)
    : engine_(engine), requests_(std::move(requests)), stopped_(requests_.size()) {}

std::vector<Job::Event> Job::wait(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, timeout, [&] { return !events_.empty() || error_; });
  if (events_.empty() && error_) {
    std::rethrow_exception(error_);
  }
  return std::exchange(events_, {});
}

void Job::start() {
  try {
    for (Request& request : std::exchange(requests_, {})) {
      const std::size_t sequence = ids_.size();
      if (request.score_from > 0) {
        request.on_prompt = [this, sequence](const std::vector<ScoredToken>& scores) { push({sequence, scores}); };
      }
      request.on_token = [this, sequence](const ScoredToken& token) {
        push({sequence, token});
        return !stopped_[sequence];
      };
      request.on_finish = [this, sequence](const Completion& completion) {
        push({sequence, Finished{completion.reason, completion.cached_tokens}});
      };
      ids_.push_back(engine_.submit(std::move(request)));
    }
  } catch (const std::exception&) {
    cancel();
    fail_with(std::current_exception());
  }
}

void Job::cancel() {
  for (const Engine::RequestId id : std::exchange(ids_, {})) {
    engine_.cancel(id);
  }
}

void Job::push(Event event) {
  {
    const std::scoped_lock lock(mutex_);
    events_.push_back(std::move(event));
  }
  changed_.notify_one();
}

void Job::fail_with(std::exception_ptr error) {
  {
    const std::scoped_lock lock(mutex_);
    error_ = std::move(error);
  }
  changed_.notify_one();
}

void EngineLoop::run(const std::function<bool()>& should_stop) {
  bool is_busy = false;
  while (!should_stop()) {
    update_jobs(/*may_wait=*/!is_busy);
    is_busy = false;
    std::int64_t sequences = 0;
    for (const ServedModel& model : models_) {
      is_busy = step(model) || is_busy;
      const EngineStats stats = model.engine->stats();
      sequences += stats.running + stats.waiting;
    }
    sequences_ = sequences;
  }
}

EngineLoop::Place EngineLoop::admit() {
  const std::scoped_lock lock(mutex_);
  require_open();
  if (held_jobs_ >= max_jobs_) {
    throw ApiError(429, fmt::format("{} requests are in progress (serve.max_requests); try again later", max_jobs_),
                   "rate_limit_exceeded");
  }
  ++held_jobs_;
  return {this, [](EngineLoop* loop) { --loop->held_jobs_; }};
}

std::shared_ptr<Job> EngineLoop::submit(const ServedModel& model, std::vector<Request> requests, Place place) {
  const auto job = std::make_shared<Job>(*model.engine, std::move(requests));
  const std::scoped_lock lock(mutex_);
  require_open();
  new_jobs_.push_back(job);
  submitted_.notify_one();
  // The engine's callbacks point to the job, so the loop keeps it alive until it has cancelled the sequences.
  return {job.get(), [job, place = std::move(place)](Job* released) mutable {
            released->abandon();
            place.reset();
          }};
}

void EngineLoop::require_open() const {
  if (is_closed_) {
    throw shutdown_error();
  }
}

void EngineLoop::close() {
  const std::scoped_lock lock(mutex_);
  is_closed_ = true;
  for (const auto* jobs : {&new_jobs_, &started_jobs_}) {
    for (const auto& job : *jobs) {
      job->fail_with(std::make_exception_ptr(shutdown_error()));
    }
  }
}

void EngineLoop::update_jobs(bool may_wait) {
  constexpr std::chrono::milliseconds kStopLatency{100};
  std::unique_lock lock(mutex_);
  if (may_wait) {
    submitted_.wait_for(lock, kStopLatency, [&] { return !new_jobs_.empty(); });
  }
  for (const auto& job : new_jobs_) {
    job->start();
  }
  started_jobs_.splice(started_jobs_.end(), new_jobs_);
  started_jobs_.remove_if([](const std::shared_ptr<Job>& job) {
    const bool is_abandoned = job->is_abandoned_;
    if (is_abandoned) {
      job->cancel();
    }
    return is_abandoned;
  });
}

bool EngineLoop::step(const ServedModel& model) {
  try {
    return model.engine->step();
  } catch (const std::exception& error) {
    log_error("{}: {}", model.name, error.what());
    const std::string_view message = error.what();  // libtorch appends a backtrace
    const ApiError failure(500, fmt::format("{}: {}", model.name, message.substr(0, message.find('\n'))));
    const std::scoped_lock lock(mutex_);
    for (const auto& job : started_jobs_) {
      if (&job->engine_ == model.engine.get()) {
        job->fail_with(std::make_exception_ptr(failure));
      }
    }
    return false;
  }
}

}  // namespace rhea::serve
