#include "rhea/serve/reply.h"

#include "rhea/core/log.h"
#include "rhea/serve/api_error.h"
#include "rhea/serve/structured/responses_writer.h"
#include "rhea/serve/table/row_requests.h"

namespace rhea::serve {
namespace {

std::string server_sent_event(std::string_view data) {
  return fmt::format("data: {}\n\n", data);
}

}  // namespace

Reply::Reply(ApiRequest request, EngineLoop& engines, EngineLoop::Place place, RecentItems& recent_items)
    : model_name_(request.model->name),
      options_(std::move(request.output)),
      samples_(request.samples),
      writer_(model_name_, options_),
      recent_items_(&recent_items) {
  for (const Request& sequence : request.sequences) {
    prompt_usage_.prompt_tokens += choices_.size() % samples_ == 0 ? std::ssize(sequence.prompt) : 0;
    choices_.emplace_back(*request.model, options_, sequence);
  }
  job_ = engines.submit(*request.model, std::move(request.sequences), std::move(place));
}

std::string Reply::collect(const IsConnected& is_connected) {
  while (!is_finished()) {
    receive(is_connected);
  }
  log_usage();
  if (!options_.responses_echo.empty()) {
    ResponsesWriter writer(model_name_, options_.responses_echo, *recent_items_);
    writer.add(choices_.front().take());
    writer.finish(usage());
    return writer.response();
  }
  std::vector<Delta> whole;
  for (ChoiceDecoder& choice : choices_) {
    whole.push_back(choice.take());
  }
  if (options_.row == nullptr || options_.row->body == RowOutput::Body::kCompletion) {
    return writer_.completion(whole, usage());
  }
  Json rows = Json::array();
  std::ranges::transform(whole, std::back_inserter(rows), &Delta::row);
  return serialize(options_.row->body == RowOutput::Body::kRow ? rows.front() : Json{{"rows", rows}});
}

void Reply::stream_responses_events(const IsConnected& is_connected, const std::function<void(const std::string&)>& send) {
  ResponsesWriter writer(model_name_, options_.responses_echo, *recent_items_);
  try {
    while (!is_finished()) {
      if (const std::string events = writer.take_events(); !events.empty()) {
        send(events);
      }
      receive(is_connected);
      if (const Delta delta = choices_.front().take(); !delta.empty()) {
        writer.add(delta);
      }
    }
    job_.reset();
    log_usage();
    writer.finish(usage());
  } catch (const std::exception&) {
    writer.fail(to_api_error(std::current_exception()).what());
  }
  send(writer.take_events());
}

void Reply::stream(const IsConnected& is_connected, const std::function<void(const std::string&)>& send) {
  if (!options_.responses_echo.empty()) {
    return stream_responses_events(is_connected, send);
  }
  try {
    std::vector<bool> has_begun(choices_.size());
    while (!is_finished()) {
      receive(is_connected);
      std::string events;
      for (std::size_t index = 0; index < choices_.size(); ++index) {
        if (const Delta delta = choices_[index].take(); !delta.empty()) {
          events += server_sent_event(writer_.chunk(index, delta, !has_begun[index]));
          has_begun[index] = true;
        }
      }
      if (!events.empty()) {
        send(events);
      }
    }
    job_.reset();
    log_usage();
    send((options_.stream_usage ? server_sent_event(writer_.completion({}, usage())) : "") + server_sent_event("[DONE]"));
  } catch (const std::exception&) {
    send(server_sent_event(to_api_error(std::current_exception()).json()));
  }
}

void Reply::receive(const IsConnected& is_connected) {
  constexpr std::chrono::milliseconds kDisconnectLatency{100};
  if (!is_connected()) {
    throw ApiError(400, "the client has disconnected");
  }
  for (const auto& [sequence, what] : job_->wait(kDisconnectLatency)) {
    ChoiceDecoder& choice = choices_[sequence];
    if (const auto* token = std::get_if<ScoredToken>(&what)) {
      choice.add_token(*token);
    } else if (const auto* end = std::get_if<Job::Finished>(&what)) {
      choice.finish(end->reason == FinishReason::kLength);
      prompt_usage_.cached_tokens += sequence % samples_ == 0 ? end->cached_tokens : 0;
      ++finished_sequences_;
    } else {
      choice.add_prompt_scores(std::get<std::vector<ScoredToken>>(what));
    }
    if (choice.is_finished()) {
      job_->stop(sequence);
    }
  }
}

Usage Reply::usage() const {
  Usage usage = prompt_usage_;
  for (const ChoiceDecoder& choice : choices_) {
    usage.completion_tokens += choice.generated_tokens();
    usage.reasoning_tokens += choice.reasoning_tokens();
  }
  return usage;
}

void Reply::log_usage() const {
  const Usage total = usage();
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start_;
  log_info("{}: {} prompt tokens ({} cached), {} generated, {:.2f} s", model_name_, total.prompt_tokens, total.cached_tokens,
           total.completion_tokens, elapsed.count());
}

}  // namespace rhea::serve
