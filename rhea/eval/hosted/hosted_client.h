// Asks a hosted model for the responses to many chats, several at a time.
//
// Each reply is appended to a file as it comes, under its chat's index and a hash of its address and request. So a command that
// is repeated after a kill asks only for the replies that were on their way.
#pragma once

#include "rhea/eval/asked_chat.h"
#include "rhea/hub/hosted_model.h"

#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <span>

namespace rhea {

struct HostedOptions {
  std::string address;
  std::filesystem::path saved_replies;  // its folder must exist
  std::int64_t timeout_seconds = 300;
  std::int64_t concurrency = 1;
  std::int64_t max_new_tokens = 0;
  double temperature = 0;
  std::int64_t seed = 0;  // a chat samples with this plus its index
  std::string json_schema = {};
  bool may_drop_schema = false;  // if the server rejects a request with it
};

// How a request is changed after the server has rejected it.
struct RequestForm {
  bool drops_schema = false;
  bool has_new_limit_name = false;
};

class HostedClient {
 public:
  explicit HostedClient(HostedOptions options);
  HostedClient(const HostedClient&) = delete;
  HostedClient& operator=(const HostedClient&) = delete;
  // Logs the tokens that the server has counted.
  ~HostedClient();

  // Returns nothing if the program was asked to stop. Throws Error if all requests would fail, as without a valid key.
  std::optional<std::vector<ChatReply>> ask(std::span<const AskedChat> chats, const std::function<void()>& on_reply);

  [[nodiscard]] std::string request_of(const AskedChat& chat, RequestForm form = {}) const;

 private:
  ChatReply ask_one(const AskedChat& chat, HttpClient& client, const std::stop_token& stop);
  void read_saved_replies();
  void save_reply(const std::string& key, const std::string& body);

  HostedOptions options_;
  HostedModel model_;
  std::optional<std::map<std::string, std::string>> saved_;  // by an earlier command; none before they are read

  std::mutex mutex_;  // guards the file and the counts
  std::int64_t replies_ = 0;
  std::int64_t reused_replies_ = 0;
  std::int64_t prompt_tokens_ = 0;
  std::int64_t completion_tokens_ = 0;
};

}  // namespace rhea
