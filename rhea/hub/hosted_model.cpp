#include "rhea/hub/hosted_model.h"

#include "rhea/core/error.h"
#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/hub/http.h"

#include <cstdlib>
#include <set>

namespace rhea {
namespace {

std::string key_from(const char* variable) {
  const char* value = std::getenv(variable);
  return std::string(trimmed(value != nullptr ? value : ""));
}

std::string_view host_of_url(std::string_view url) {
  const std::string_view rest = url.substr(url.find("//") + 2);
  return rest.substr(0, rest.starts_with('[') ? rest.find(']') + 1 : rest.find_first_of(":/"));
}

bool is_loopback_url(std::string_view url) {
  const std::string_view host = host_of_url(url);
  return host == "localhost" || host == "127.0.0.1" || host == "[::1]";
}

std::string message_of_error(std::string body) {
  try {
    const std::string name = "the reply";
    JsonParser parser;
    const JsonView error = parser.parse(name, body)["error"];
    return std::string(error.is_string() ? error.string() : error["message"].string());
  } catch (const Error&) {
    return {};
  }
}

// Tells whether the failure is the server's or the account's, whatever the request.
bool fails_all_requests(const HttpReply& reply) {
  const bool has_no_connection = reply.status == 0 && !reply.has_stalled;
  return has_no_connection || (reply.status >= 401 && reply.status <= 405) || reply.status == 429;
}

}  // namespace

HostedModel::HostedModel(const std::string& address, std::int64_t timeout_seconds) : timeout_seconds_(timeout_seconds) {
  const std::size_t mark = address.find('#');
  const std::string base = address.substr(0, mark);
  if (base.find_first_of("@?") != std::string::npos) {
    fail_usage("a model's address cannot have a user name or a query. Put the key into the environment variable RHEA_API_KEY");
  }
  url_ = base.substr(0, base.find_last_not_of('/') + 1);
  if (!url_.ends_with("/chat/completions")) {
    url_ += "/chat/completions";
  }
  name_ = mark == std::string::npos ? "" : address.substr(mark + 1);
  key_ = is_of_openai() ? key_from("OPENAI_API_KEY") : "";
  has_general_key_ = key_.empty();
  if (has_general_key_) {
    key_ = key_from("RHEA_API_KEY");
  }
}

void require_one_host_per_key(std::span<const std::string> addresses) {
  std::set<std::string> hosts;
  for (const std::string& address : addresses) {
    const HostedModel model(address, /*timeout_seconds=*/1);
    if (model.has_general_key_ && !model.key_.empty() && !is_loopback_url(model.url())) {
      hosts.emplace(host_of_url(model.url()));
    }
  }
  if (hosts.size() > 1) {
    fail_usage(
        "RHEA_API_KEY would go to both {} and {}. Name one service in each command, or put OpenAI's key into OPENAI_API_KEY",
        *hosts.begin(), *hosts.rbegin());
  }
}

std::string HostedModel::without_key(std::string text) const {
  constexpr std::size_t kShortestSecret = 8;  // a placeholder such as "none" is a word of the text too
  if (key_.size() < kShortestSecret) {
    return text;
  }
  for (std::size_t at = text.find(key_); at != std::string::npos; at = text.find(key_, at + 1)) {
    text.replace(at, key_.size(), "[key]");
  }
  return text;
}

HostedAnswer HostedModel::complete(HttpClient& client, const std::string& request, const std::stop_token& stop) const {
  constexpr int kRetries = 5;
  constexpr int kRetriesOfStall = 1;  // the server may have done the work, and charges for it
  constexpr std::size_t kLongestBody = 64 << 20;
  constexpr std::size_t kShown = 300;
  std::string body;
  const auto receive = [&body](std::uint64_t /*offset*/, std::string_view bytes) {
    body += bytes;
    if (body.size() > kLongestBody) {
      fail("the server's reply is larger than {} MiB", kLongestBody >> 20U);
    }
  };
  const HttpRequest post{.url = url_,
                         .token = key_,
                         .receive = receive,
                         .is_internal = is_loopback_url(url_),
                         .json_body = request,
                         .silence_seconds = timeout_seconds_};
  HttpReply reply;
  Retries retries(kRetries, " (rate limit)");
  int stalls = 0;
  do {
    body.clear();
    reply = client.get(post);
    stalls += reply.has_stalled ? 1 : 0;
  } while (!reply.is_complete() && stalls <= kRetriesOfStall && retries.wait(reply, stop));
  body = without_key(std::move(body));
  if (reply.is_complete()) {
    return {.body = std::move(body), .problem = ""};
  }
  std::string problem = reply.has_stalled ? fmt::format("the server was silent for {} s", timeout_seconds_) : reply.failure();
  if (reply.status / 100 == 3) {
    problem +=
        fmt::format(", a redirect to {:?}, which is not followed", without_key(shortened(reply.header("location"), kShown)));
  } else if (const std::string message = message_of_error(body); !message.empty()) {
    problem += ": " + shortened(printable(message), kShown);
  }
  if (fails_all_requests(reply)) {
    fail("{}: {}{}", url_, problem, reply.status == 401 && key_.empty() ? ". Put its key into RHEA_API_KEY" : "");
  }
  return {.body = "", .problem = std::move(problem), .is_invalid = reply.status == 400 || reply.status == 422};
}

}  // namespace rhea
