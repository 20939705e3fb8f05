// One completion request from submission to response. Destroying it frees its place in the queue and the engine.
#pragma once

#include "rhea/serve/engine_loop.h"
#include "rhea/serve/response_writer.h"
#include "rhea/serve/structured/recent_items.h"

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace rhea::serve {

class Reply {
 public:
  using IsConnected = std::function<bool()>;

  // Throws ApiError if the server is shutting down.
  Reply(ApiRequest request, EngineLoop& engines, EngineLoop::Place place, RecentItems& recent_items);

  [[nodiscard]] bool is_streamed() const { return options_.stream; }

  // Waits for all choices and returns the response body. Throws ApiError if the engine fails or the client disconnects.
  std::string collect(const IsConnected& is_connected);
  // Sends server-sent events up to [DONE], or up to an error event.
  void stream(const IsConnected& is_connected, const std::function<void(const std::string&)>& send);

 private:
  [[nodiscard]] bool is_finished() const { return finished_sequences_ == choices_.size(); }
  void stream_responses_events(const IsConnected& is_connected, const std::function<void(const std::string&)>& send);
  void receive(const IsConnected& is_connected);
  [[nodiscard]] Usage usage() const;
  void log_usage() const;

  std::string model_name_;
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  OutputOptions options_;
  std::size_t samples_;
  ResponseWriter writer_;
  RecentItems* recent_items_;
  std::deque<ChoiceDecoder> choices_;
  Usage prompt_usage_;
  std::size_t finished_sequences_ = 0;
  std::shared_ptr<Job> job_;
};

}  // namespace rhea::serve
