#include "rhea/serve/predict/hosted_predictor.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/core/descriptor.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/hub/http.h"
#include "rhea/serve/predict/unfinished_output.h"

#include <fcntl.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <sstream>
#include <thread>

namespace rhea {
namespace {

constexpr const char* kSavedRepliesName = ".replies";

// The API wants arguments as JSON text, and an id for each call.
jinja::Value call_for_api(const jinja::Value& call, std::size_t number) {
  const jinja::Value function = get_field(call, "function");
  const jinja::Value arguments = get_field(function, "arguments");
  const jinja::Value id = get_field(call, "id");
  return jinja::Value::dictionary(
      {{"id", id.is_none() ? jinja::Value(fmt::format("call{:05}", number)) : id},
       {"type", "function"},
       {"function", with_field(function, "arguments", arguments.is_string() ? arguments : jinja::to_json(arguments, {}))}});
}

// Leaves out what servers reject, such as weights and reasoning.
jinja::Value messages_for_api(const std::vector<jinja::Value>& messages) {
  std::vector<jinja::Value> converted;
  std::vector<jinja::Value> calls;
  std::size_t results = 0;
  for (const jinja::Value& message : messages) {
    jinja::Value own = jinja::Value::dictionary({{"role", get_field(message, "role")}, {"content", content_text(message)}});
    const std::size_t first = calls.size();
    for (const jinja::Value& call : list_field(message, "tool_calls")) {
      calls.push_back(call_for_api(call, calls.size()));
    }
    if (calls.size() > first) {
      own = with_field(own, "tool_calls", jinja::Value::list({calls.begin() + static_cast<std::ptrdiff_t>(first), calls.end()}));
      results = first;
    }
    if (string_field(message, "role") == "tool") {
      const jinja::Value id = get_field(message, "tool_call_id");
      own = with_field(own, "tool_call_id", id.is_none() && results < calls.size() ? get_field(calls[results], "id") : id);
      ++results;
    }
    converted.push_back(std::move(own));
  }
  return jinja::Value::list(std::move(converted));
}

// As a local model's calls are written.
std::string text_of_calls(const JsonView& calls) {
  std::vector<std::string> written;
  JsonParser parser;
  for (const JsonView& call : calls.items()) {
    const JsonView arguments = call["function"]["arguments"];
    written.push_back(fmt::format(R"({{"name":{},"arguments":{}}})", json_string(call["function"]["name"].string()),
                                  (arguments.is_string() ? parser.parse(arguments) : arguments).to_json()));
  }
  return fmt::format("[{}]", fmt::join(written, ","));
}

Prediction prediction_of_choice(const JsonView& choice) {
  constexpr std::size_t kShown = 200;
  const JsonView message = choice["message"];
  const std::string_view reason = choice.string("finish_reason", "");
  if (const std::string_view refusal = message.string("refusal", ""); !refusal.empty() || reason == "content_filter") {
    return {.response = "", .problem = "refused: " + shortened(printable(refusal.empty() ? reason : refusal), kShown)};
  }
  const bool is_cut_off = reason == "length";
  if (!is_cut_off && message.has("tool_calls") && !message["tool_calls"].items().empty()) {
    return {.response = text_of_calls(message["tool_calls"]), .problem = ""};
  }
  const std::string_view content = message.string("content", "");
  const std::string response(trimmed(content.substr(reasoning_length(content))));
  return {.response = response, .problem = response.empty() && !is_cut_off ? "the reply is empty" : "", .is_cut_off = is_cut_off};
}

Prediction prediction_of_reply(std::string body) {
  try {
    const std::string name = "the reply";
    JsonParser parser;
    const std::vector<JsonView> choices = parser.parse(name, body)["choices"].items();
    return choices.empty() ? Prediction{.response = "", .problem = "the reply is empty"} : prediction_of_choice(choices.front());
  } catch (const Error& error) {
    return {.response = "", .problem = fmt::format("no chat completion ({})", error.what())};
  }
}

// Returns the tokens of the prompt and of the completion; 0 where the reply does not tell.
std::pair<std::int64_t, std::int64_t> usage_of_reply(std::string body) {
  try {
    const std::string name = "the reply";
    JsonParser parser;
    const JsonView usage = parser.parse(name, body)["usage"];
    return {usage["prompt_tokens"].integer(0, INT32_MAX), usage["completion_tokens"].integer(0, INT32_MAX)};
  } catch (const Error&) {
    return {};
  }
}

}  // namespace

HostedPredictor::HostedPredictor(const PredictConfig& config, std::string json_schema)
    : config_(config),
      json_schema_(std::move(json_schema)),
      model_(config.model, config.timeout_seconds),
      saved_path_(unfinished_folder_of(config.output) / kSavedRepliesName) {
  if (config.confidence == "true" || config.dtype != "auto" || config.device != "auto") {
    fail_usage("predict.confidence, predict.dtype and predict.device are for local models: leave them out");
  }
  log_info("the prompts are sent to {}", model_.url());
}

HostedPredictor::~HostedPredictor() {
  if (replies_ > 0) {
    log_info("this command got {} replies, for which the server counted {} prompt tokens and {} completion tokens",
             with_thousands(replies_), with_thousands(prompt_tokens_), with_thousands(completion_tokens_));
  }
}

std::string HostedPredictor::request_of(const PromptRow& row) const {
  std::string members =
      fmt::format(R"("messages": {}, "{}": {}, "temperature": {})", jinja::to_json(messages_for_api(row.messages), {}),
                  model_.is_of_openai() ? "max_completion_tokens" : "max_tokens", config_.max_new_tokens, config_.temperature);
  if (!model_.name().empty()) {
    members += R"(, "model": )" + json_string(model_.name());
  }
  if (config_.temperature > 0) {
    members += fmt::format(R"(, "seed": {})", static_cast<std::uint64_t>(config_.seed) + static_cast<std::uint64_t>(row.index));
  }
  if (row.tools.truth()) {
    members += R"(, "tools": )" + jinja::to_json(row.tools, {});
  }
  if (!json_schema_.empty()) {
    members += fmt::format(
        R"(, "response_format": {{"type": "json_schema", "json_schema": {{"name": "response", "schema": {}}}}})", json_schema_);
  }
  return "{" + members + "}";
}

// A line that a kill has cut short is no JSON.
void HostedPredictor::read_saved_replies() {
  std::map<std::string, std::string> replies;
  std::istringstream lines(file_type_of(saved_path_) == std::filesystem::file_type::regular ? read_file(saved_path_) : "");
  const std::string name = saved_path_.string();
  JsonParser parser;
  for (std::string line; std::getline(lines, line);) {
    try {
      const JsonView entry = parser.parse(name, line);
      replies[std::string(entry["key"].string())] = entry["body"].string();
    } catch (const Error&) {
      continue;
    }
  }
  saved_ = std::move(replies);
}

void HostedPredictor::save_reply(const std::string& key, const std::string& body) {
  const auto [prompt_tokens, completion_tokens] = usage_of_reply(body);
  const std::string line = fmt::format("\n{{\"key\": \"{}\", \"body\": {}}}", key, json_string(body));
  const std::scoped_lock lock(mutex_);
  ++replies_;
  prompt_tokens_ += prompt_tokens;
  completion_tokens_ += completion_tokens;
  retry_storage([&] {
    const Descriptor file(::open(saved_path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666));  // NOLINT(*-vararg)
    errno = ENOSPC;  // the reason for a short write
    if (!file || ::write(file.get(), line.data(), line.size()) != std::ssize(line) || ::fsync(file.get()) != 0) {
      const int code = errno;
      fail_io(code, fmt::format("cannot write {}: {}", saved_path_.string(), std::generic_category().message(code)));
    }
  });
}

Prediction HostedPredictor::predict_row(const PromptRow& row, HttpClient& client, const std::stop_token& stop) {
  if (!row.defect.empty()) {
    return {.response = "", .problem = row.defect};
  }
  const std::string request = request_of(row);
  const std::string key = fmt::format("{}-{:016x}", row.index, xxh64(model_.url() + request));
  if (saved_ && saved_->contains(key)) {
    return prediction_of_reply(saved_->at(key));
  }
  const HostedAnswer answer = model_.complete(client, request, stop);
  if (!answer.problem.empty()) {
    return {.response = "", .problem = answer.problem};
  }
  save_reply(key, answer.body);
  return prediction_of_reply(answer.body);
}

// After a failure, the requests on their way still end, so that their replies are saved.
std::optional<std::vector<Prediction>> HostedPredictor::predict(const std::vector<PromptRow>& rows,
                                                                const std::function<void()>& on_row) {
  if (!saved_) {
    read_saved_replies();
  }
  std::vector<Prediction> predictions(rows.size());
  std::atomic<std::size_t> next = 0;
  std::stop_source failed;
  std::exception_ptr error;
  const auto work = [&] {
    try {
      HttpClient client;
      for (std::size_t i = next++; i < rows.size() && !failed.stop_requested() && !stop_requested(); i = next++) {
        predictions[i] = predict_row(rows[i], client, failed.get_token());
        const std::scoped_lock lock(mutex_);
        on_row();
      }
    } catch (...) {
      if (failed.request_stop()) {
        error = std::current_exception();
      }
    }
  };
  std::vector<std::jthread> workers(std::min<std::size_t>(config_.batch_size, rows.size()));
  std::ranges::generate(workers, [&work] { return std::jthread(work); });
  workers.clear();
  if (stop_requested()) {
    return std::nullopt;
  }
  if (error) {
    std::rethrow_exception(error);
  }
  return predictions;
}

}  // namespace rhea
