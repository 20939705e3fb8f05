// Steps the engines of all served models in turn on one thread, for requests that arrive on other threads.
#pragma once

#include "rhea/serve/served_model.h"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <span>
#include <variant>
#include <vector>

namespace rhea::serve {

// The sequences of one API request. The engine thread produces their events, and the request's thread consumes them.
class Job {
 public:
  struct Finished {
    FinishReason reason;
    std::int64_t cached_tokens;
  };
  struct Event {
    std::size_t sequence;
    std::variant<std::vector<ScoredToken>, ScoredToken, Finished> what;  // the prompt's scores, a new token, or the end
  };

  Job(Engine& engine, std::vector<Request> requests);

  // Returns the events since the last call; none after the timeout. Throws ApiError if the job has failed.
  std::vector<Event> wait(std::chrono::milliseconds timeout);
  // Ends a sequence at its next token. A Finished event still follows.
  void stop(std::size_t sequence) { stopped_[sequence] = true; }
  // Drops all sequences before the next step.
  void abandon() { is_abandoned_ = true; }

 private:
  friend class EngineLoop;
  void start();
  void cancel();
  void push(Event event);
  void fail_with(std::exception_ptr error);

  Engine& engine_;
  std::vector<Request> requests_;  // until start()
  std::vector<Engine::RequestId> ids_;
  std::vector<std::atomic<bool>> stopped_;
  std::atomic<bool> is_abandoned_ = false;

  std::mutex mutex_;  // guards the members below
  std::condition_variable changed_;
  std::vector<Event> events_;
  std::exception_ptr error_;
};

class EngineLoop {
 public:
  // Counts as one of max_jobs while it is held.
  using Place = std::shared_ptr<void>;

  // The models must outlive the loop.
  EngineLoop(std::span<const ServedModel> models, std::int64_t max_jobs) : models_(models), max_jobs_(max_jobs) {}

  // Runs until should_stop(), which it asks between steps. A failed step fails the jobs of that model only.
  void run(const std::function<bool()>& should_stop);

  // Any thread may call the members below.

  // Throws ApiError if max_jobs are in progress (429) or after close() (503).
  Place admit();
  // Throws ApiError after close() (503). Releasing the job cancels what is left of it, and frees the place.
  std::shared_ptr<Job> submit(const ServedModel& model, std::vector<Request> requests, Place place);
  // Throws ApiError after close() (503).
  void require_open() const;
  // Fails all current and future jobs.
  void close();

  [[nodiscard]] std::int64_t jobs() const { return held_jobs_; }
  [[nodiscard]] std::int64_t sequences() const { return sequences_; }  // running or waiting in an engine

 private:
  void update_jobs(bool may_wait);
  bool step(const ServedModel& model);

  std::span<const ServedModel> models_;
  std::int64_t max_jobs_;
  std::atomic<std::int64_t> held_jobs_ = 0, sequences_ = 0;
  std::atomic<bool> is_closed_ = false;

  std::mutex mutex_;  // guards the members below
  std::condition_variable submitted_;
  std::list<std::shared_ptr<Job>> new_jobs_, started_jobs_;
};

}  // namespace rhea::serve
