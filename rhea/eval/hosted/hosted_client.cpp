#include "rhea/eval/hosted/hosted_client.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/call_ids.h"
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
#include "rhea/core/text.h"
#include "rhea/hub/http.h"

#include <fcntl.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <sstream>
#include <thread>

namespace rhea {
namespace {

// The API wants arguments as JSON text, and an id for each call.
jinja::Value call_for_api(const jinja::Value& call, std::size_t number) {
  const jinja::Value function = get_field(call, "function");
  const jinja::Value arguments = get_field(function, "arguments");
  const jinja::Value id = get_field(call, "id");
  return jinja::Value::dictionary(
      {{"id", id.is_none() ? jinja::Value(tool_call_id(number)) : id},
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
    std::string json = "{}";
    if (!arguments.is_string() || !trimmed(arguments.string()).empty()) {
      json = (arguments.is_string() ? parser.parse(arguments) : arguments).to_json();
    }
    written.push_back(fmt::format(R"({{"name":{},"arguments":{}}})", json_string(call["function"]["name"].string()), json));
  }
  return fmt::format("[{}]", fmt::join(written, ","));
}

// The first of several lines keeps its indent.
std::string text_of_message(const JsonView& message) {
  const std::string content = content_text(to_jinja(message));
  const std::string_view answer = std::string_view(content).substr(reasoning_length(content));
  const std::string_view text = trimmed(answer);
  if (text.find('\n') == std::string_view::npos) {
    return std::string(text);
  }
  return std::string(trimmed(answer.substr(0, answer.find_last_not_of(kSpaces) + 1), "\r\n"));
}

ChatReply read_choice(const JsonView& choice) {
  constexpr std::size_t kShown = 200;
  const JsonView message = choice["message"];
  const std::string_view reason = choice.string("finish_reason", "");
  if (const std::string_view refusal = message.string("refusal", ""); !refusal.empty() || reason == "content_filter") {
    return {.response = "", .problem = "refused: " + shortened(printable(refusal.empty() ? reason : refusal), kShown)};
  }
  if (reason == "error" || reason == "abort") {
    return {.problem = fmt::format("the server broke the response off ({})", reason)};
  }
  const bool is_cut_off = reason == "length" || reason == "max_tokens" || reason == "model_length";
  if (!is_cut_off && message.has("tool_calls") && !message["tool_calls"].items().empty()) {
    return {.response = text_of_calls(message["tool_calls"]), .calls_tools = true};
  }
  const std::string response = text_of_message(message);
  return {.response = response, .problem = response.empty() && !is_cut_off ? "the reply is empty" : "", .is_cut_off = is_cut_off};
}

ChatReply read_reply(std::string body) {
  try {
    const std::string name = "the reply";
    JsonParser parser;
    const std::vector<JsonView> choices = parser.parse(name, body)["choices"].items();
    return choices.empty() ? ChatReply{.response = "", .problem = "the reply is empty"} : read_choice(choices.front());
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

HostedClient::HostedClient(HostedOptions options)
    : options_(std::move(options)), model_(options_.address, options_.timeout_seconds) {
  log_info("the prompts are sent to {}", model_.url());
}

HostedClient::~HostedClient() {
  if (reused_replies_ > 0) {
    log_info("{} replies are those that an interrupted command has saved in {}", with_thousands(reused_replies_),
             options_.saved_replies.string());
  }
  if (replies_ > 0) {
    log_info("{} gave {} replies, for which it counted {} prompt tokens and {} completion tokens", options_.address,
             with_thousands(replies_), with_thousands(prompt_tokens_), with_thousands(completion_tokens_));
  }
}

std::string HostedClient::request_of(const AskedChat& chat, RequestForm form) const {
  std::string members =
      fmt::format(R"("messages": {}, "{}": {}, "temperature": {})", jinja::to_json(messages_for_api(chat.messages), {}),
                  form.has_new_limit_name || model_.is_of_openai() ? "max_completion_tokens" : "max_tokens",
                  options_.max_new_tokens, options_.temperature);
  if (!model_.name().empty()) {
    members += R"(, "model": )" + json_string(model_.name());
  }
  if (options_.temperature > 0) {
    members += fmt::format(R"(, "seed": {})", static_cast<std::uint64_t>(options_.seed) + static_cast<std::uint64_t>(chat.index));
  }
  if (chat.tools.truth()) {
    members += R"(, "tools": )" + jinja::to_json(chat.tools, {});
  }
  if (!form.drops_schema && !options_.json_schema.empty()) {
    members +=
        fmt::format(R"(, "response_format": {{"type": "json_schema", "json_schema": {{"name": "response", "schema": {}}}}})",
                    options_.json_schema);
  }
  return "{" + members + "}";
}

// A line that a kill has cut short is no JSON.
void HostedClient::read_saved_replies() {
  std::map<std::string, std::string> replies;
  std::istringstream lines(
      file_type_of(options_.saved_replies) == std::filesystem::file_type::regular ? read_file(options_.saved_replies) : "");
  const std::string name = options_.saved_replies.string();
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

void HostedClient::save_reply(const std::string& key, const std::string& body) {
  const auto [prompt_tokens, completion_tokens] = usage_of_reply(body);
  const std::string line = fmt::format("\n{{\"key\": \"{}\", \"body\": {}}}", key, json_string(body));
  const std::scoped_lock lock(mutex_);
  ++replies_;
  prompt_tokens_ += prompt_tokens;
  completion_tokens_ += completion_tokens;
  retry_storage([&] {
    const Descriptor file(
        ::open(options_.saved_replies.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666));  // NOLINT(*-vararg)
    errno = ENOSPC;                                                                                // the reason for a short write
    if (!file || ::write(file.get(), line.data(), line.size()) != std::ssize(line) || ::fsync(file.get()) != 0) {
      const int code = errno;
      fail_io(code, fmt::format("cannot write {}: {}", options_.saved_replies.string(), std::generic_category().message(code)));
    }
  });
}

ChatReply HostedClient::ask_one(const AskedChat& chat, HttpClient& client, const std::stop_token& stop) {
  if (chat.messages.empty()) {
    return {.problem = "it has no prompt"};
  }
  const std::string request = request_of(chat);
  const std::string key = fmt::format("{}-{:016x}", chat.index, xxh64(model_.url() + request));
  if (saved_ && saved_->contains(key)) {
    const std::scoped_lock lock(mutex_);
    ++reused_replies_;
    return read_reply(saved_->at(key));
  }
  HostedAnswer answer = model_.complete(client, request, stop);
  const bool renames_limit = answer.is_invalid && answer.problem.find("max_completion_tokens") != std::string::npos;
  if (renames_limit) {  // as OpenAI's newer models ask, also at other hosts
    answer = model_.complete(client, request_of(chat, {.has_new_limit_name = true}), stop);
  }
  if (answer.is_invalid && options_.may_drop_schema && !options_.json_schema.empty()) {
    answer = model_.complete(client, request_of(chat, {.drops_schema = true, .has_new_limit_name = renames_limit}), stop);
  }
  if (!answer.problem.empty()) {
    return {.problem = answer.problem};
  }
  save_reply(key, answer.body);
  return read_reply(answer.body);
}

// After a failure, the requests on their way still end, so that their replies are saved.
std::optional<std::vector<ChatReply>> HostedClient::ask(std::span<const AskedChat> chats, const std::function<void()>& on_reply) {
  if (!saved_) {
    read_saved_replies();
  }
  std::vector<ChatReply> replies(chats.size());
  std::atomic<std::size_t> next = 0;
  std::stop_source failed;
  std::exception_ptr error;
  const auto work = [&] {
    try {
      HttpClient client;
      for (std::size_t i = next++; i < chats.size() && !failed.stop_requested() && !stop_requested(); i = next++) {
        replies[i] = ask_one(chats[i], client, failed.get_token());
        const std::scoped_lock lock(mutex_);
        on_reply();
      }
    } catch (...) {
      if (failed.request_stop()) {
        error = std::current_exception();
      }
    }
  };
  std::vector<std::jthread> workers(std::min<std::size_t>(options_.concurrency, chats.size()));
  std::ranges::generate(workers, [&work] { return std::jthread(work); });
  workers.clear();
  if (stop_requested()) {
    return std::nullopt;
  }
  if (error) {
    std::rethrow_exception(error);
  }
  return replies;
}

}  // namespace rhea
