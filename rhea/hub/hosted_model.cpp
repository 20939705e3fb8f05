#include "rhea/hub/hosted_model.h"

#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/core/secrets.h"
#include "rhea/core/text.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/http.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <sstream>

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

// Returns "https://host:port".
std::string origin_of_url(std::string_view url) {
  return lower_case(std::string(url.substr(0, url.find_first_of("/?#", url.find("//") + 2))));
}

// Reads a list of ADDRESS=KEY. A key may end with = itself.
std::string key_listed_for(const std::string& url, std::string list) {
  std::ranges::replace_if(list, [](char c) { return c == ',' || c == ';'; }, ' ');
  std::istringstream entries(list);
  std::string key;
  for (std::string entry; entries >> entry;) {
    const std::size_t sign = entry.find('=');
    if (!is_model_address(entry) || sign == std::string::npos || entry.find('?') < sign ||
        entry.find("://", sign) != std::string::npos) {
      fail_usage("RHEA_API_KEY must be one key, or a list such as 'https://one.example=KEY http://localhost:8080=KEY'");
    }
    if (origin_of_url(entry.substr(0, sign)) == origin_of_url(url)) {
      if (!key.empty()) {
        fail_usage("RHEA_API_KEY has two keys for {}, but a server can have only one", origin_of_url(url));
      }
      key = entry.substr(sign + 1);
    }
  }
  return key;
}

bool is_version_query(std::string_view query) {
  return query.starts_with("?api-version=") && query.find_first_of("&;@") == std::string_view::npos;
}

// An error that names no status at all may pass. An empty account shares the status of a rate limit.
HostedFailure failure_of_error(int status, const ApiError& error) {
  if (status == 429) {
    return error.code == "insufficient_quota" ? HostedFailure::kLasting : HostedFailure::kRateLimit;
  }
  if (status == 400 || status == 422) {
    return HostedFailure::kRejected;
  }
  return status == 0 || status == 408 || status >= 500 ? HostedFailure::kTemporary : HostedFailure::kLasting;
}

}  // namespace

HostedModel::HostedModel(const std::string& address, std::int64_t timeout_seconds) : timeout_seconds_(timeout_seconds) {
  const std::size_t mark = address.find('#');
  const std::string base = address.substr(0, address.find_first_of("?#"));
  const std::string query = address.substr(0, mark).substr(base.size());
  if (base.find('@') != std::string::npos || !(query.empty() || is_version_query(query))) {
    fail_usage(
        "a model's address cannot have a user name, or a query other than api-version. Put the key into the environment variable "
        "RHEA_API_KEY");
  }
  url_ = base.substr(0, base.find_last_not_of('/') + 1);
  if (!url_.ends_with("/chat/completions")) {
    url_ += "/chat/completions";
  }
  url_ += query;
  name_ = mark == std::string::npos ? "" : address.substr(mark + 1);
  key_ = is_of_openai() ? key_from("OPENAI_API_KEY") : "";
  if (key_.empty()) {
    const std::string given = key_from("RHEA_API_KEY");
    has_unbound_key_ =
        !given.empty() && given.find_first_of(" \t\r\n,;") == std::string::npos && given.find("://") == std::string::npos;
    key_ = has_unbound_key_ ? given : key_listed_for(url_, given);
  }
  if (has_unbound_key_ && url_.starts_with("http://") && !is_loopback_host(host_of_url(url_))) {
    fail_usage(
        "RHEA_API_KEY would go to {0} unencrypted. If it is that server's key, set RHEA_API_KEY={0}=KEY; otherwise unset it",
        origin_of_url(url_));
  }
}

void require_one_server_per_key(std::span<const std::string> addresses) {
  std::set<std::string> servers;
  for (const std::string& address : addresses) {
    const HostedModel model(address, /*timeout_seconds=*/1);
    if (model.has_unbound_key_) {
      servers.insert(origin_of_url(model.url()));
    }
  }
  if (servers.size() > 1) {
    fail_usage(
        "RHEA_API_KEY would go to both {0} and {1}. Name the server of each key: RHEA_API_KEY='{0}=KEY {1}=KEY'. A server "
        "that is not listed gets no key",
        *servers.begin(), *servers.rbegin());
  }
}

// Makes a server's text fit for a message.
std::string HostedModel::shown(std::string text) const {
  constexpr std::size_t kShortestSecret = 8;  // a placeholder such as "none" is a word of the text too
  constexpr std::size_t kShown = 300;
  for (std::size_t at = text.find(key_); key_.size() >= kShortestSecret && at != std::string::npos;
       at = text.find(key_, at + 1)) {
    text.replace(at, key_.size(), "[key]");
  }
  return shortened(printable(text), kShown);
}

HostedAnswer HostedModel::answer_of(const HttpReply& reply, std::string body) const {
  if (reply.has_stalled) {
    return {.failure = HostedFailure::kUnfinished, .problem = fmt::format("the server was silent for {} s", timeout_seconds_)};
  }
  if (!reply.problem.empty()) {
    return {.failure = HostedFailure::kTemporary, .problem = reply.problem};
  }
  if (reply.status / 100 == 3) {
    return {.failure = HostedFailure::kLasting,
            .problem =
                fmt::format("{}, a redirect to {:?}, which is not followed", reply.failure(), shown(reply.header("location")))};
  }
  if (!reply.is_complete()) {
    const ApiError error = read_api_error(body);
    return {.failure = failure_of_error(reply.status, error),
            .problem = reply.failure() + (error.message.empty() ? "" : ": " + shown(error.message))};
  }
  const ApiReply read = read_api_reply(body);
  switch (read.ending) {
    case ReplyEnding::kError:
      return {.failure = failure_of_error(read.error.status, read.error),
              .problem = "the server reports an error: " + shown(read.error.message)};
    case ReplyEnding::kBrokenOff:
      return {.failure = HostedFailure::kUnfinished,
              .problem = fmt::format("the server broke the response off ({})", shown(read.reason))};
    case ReplyEnding::kNotAReply: return {.failure = HostedFailure::kLasting, .problem = "no chat completion: " + shown(body)};
    default: return {.body = std::move(body)};
  }
}

HostedAnswer HostedModel::complete(HttpClient& client, const std::string& request) const {
  constexpr std::size_t kLongestBody = 64 << 20;
  std::string body;
  const auto receive = [&body](std::uint64_t /*offset*/, std::string_view bytes) {
    body += bytes;
    if (body.size() > kLongestBody) {
      fail("the server's reply is larger than {} MiB", kLongestBody >> 20U);
    }
  };
  const bool has_key_header = !key_.empty() && url_.find('?') != std::string::npos;  // as Azure's versioned addresses need
  const HttpRequest post{.url = url_,
                         .token = key_,
                         .receive = receive,
                         .is_internal = is_loopback_host(host_of_url(url_)),
                         .json_body = request,
                         .silence_seconds = timeout_seconds_,
                         .header = has_key_header ? "api-key: " + key_ : ""};
  const HttpReply reply = client.get(post);
  HostedAnswer answer = answer_of(reply, std::move(body));
  if (reply.status == 407) {
    fail("{}: the proxy demands a user name and a password (status 407)", url_);
  }
  if (reply.status == 401) {
    fail("{}: {}{}", url_, answer.problem, key_.empty() ? ". Put its key into RHEA_API_KEY" : "");
  }
  answer.pause = reply.requested_pause();
  return answer;
}

}  // namespace rhea
