// A model behind an OpenAI-compatible address, which is written ADDRESS#NAME, as in https://api.openai.com/v1#gpt-4.1.
//
// The key is RHEA_API_KEY, but OpenAI's own host prefers OPENAI_API_KEY. It goes only to that address, since no redirect is
// followed, and is removed from every message. A rate limit, a server error and a stall are tried again after growing pauses.
#pragma once

#include "rhea/core/model_address.h"

#include <cstdint>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>

namespace rhea {

class HttpClient;

struct HostedAnswer {
  std::string body;         // of a chat completion
  std::string problem;      // why this request has none
  bool is_invalid = false;  // the server does not accept one of its parameters
};

class HostedModel {
 public:
  // Throws UsageError for an address with a user name or a query, which may hold a key.
  HostedModel(const std::string& address, std::int64_t timeout_seconds);

  [[nodiscard]] const std::string& name() const { return name_; }  // empty: the server's only model
  [[nodiscard]] const std::string& url() const { return url_; }
  [[nodiscard]] bool is_of_openai() const { return url_.starts_with("https://api.openai.com/"); }

  // Any thread may call it with a client of its own. Throws Error if other requests would fail too, as without a connection, a
  // valid key or a quota. Throws Stopped after a signal, and when `stop` ends a pause.
  [[nodiscard]] HostedAnswer complete(HttpClient& client, const std::string& request, const std::stop_token& stop) const;

 private:
  friend void require_one_host_per_key(std::span<const std::string> addresses);

  [[nodiscard]] std::string without_key(std::string text) const;

  std::string url_;
  std::string name_;
  std::string key_;
  bool has_general_key_ = true;  // RHEA_API_KEY
  std::int64_t timeout_seconds_;
};

// Throws UsageError if RHEA_API_KEY would go to two hosts other than this machine. It contacts none.
void require_one_host_per_key(std::span<const std::string> addresses);

}  // namespace rhea
