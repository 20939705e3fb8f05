// A model behind an OpenAI-compatible address, which is written ADDRESS#NAME, as in https://api.openai.com/v1#gpt-4.1.
//
// RHEA_API_KEY is a list of ADDRESS=KEY, or a key for the command's only server. OpenAI's own host prefers OPENAI_API_KEY. A key
// goes only to its server, since no redirect is followed, and is removed from every message.
#pragma once

#include "rhea/core/model_address.h"

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace rhea {

class HttpClient;
struct HttpReply;

enum class HostedFailure : std::uint8_t {
  kNone,
  kRateLimit,
  kTemporary,   // of the network or the server
  kUnfinished,  // the server has stalled, or has broken the response off
  kRejected,    // it may accept the request in another form
  kLasting
};

struct HostedAnswer {
  HostedFailure failure = HostedFailure::kNone;
  std::string body = {};                 // of a chat completion
  std::string problem = {};              // why this request has none
  std::chrono::milliseconds pause = {};  // that the server asks for
};

class HostedModel {
 public:
  // Throws UsageError for an address with a user name or a query other than api-version, which may hold a key, and if
  // a key without an address would leave this machine unencrypted.
  HostedModel(const std::string& address, std::int64_t timeout_seconds);

  [[nodiscard]] const std::string& name() const { return name_; }  // empty: the server's only model
  [[nodiscard]] const std::string& url() const { return url_; }
  [[nodiscard]] bool is_of_openai() const { return url_.starts_with("https://api.openai.com/"); }

  // Sends the request once. Any thread may call it with a client of its own. Throws Error if the server or a proxy wants other
  // credentials, and Stopped after a signal.
  [[nodiscard]] HostedAnswer complete(HttpClient& client, const std::string& request) const;

 private:
  friend void require_one_server_per_key(std::span<const std::string> addresses);

  [[nodiscard]] std::string shown(std::string text) const;
  [[nodiscard]] HostedAnswer answer_of(const HttpReply& reply, std::string body) const;

  std::string url_;
  std::string name_;
  std::string key_;
  bool has_unbound_key_ = false;  // RHEA_API_KEY names no address
  std::int64_t timeout_seconds_;
};

// Throws UsageError if a key without an address would go to two servers. It contacts none.
void require_one_server_per_key(std::span<const std::string> addresses);

}  // namespace rhea
