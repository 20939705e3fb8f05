// Asks a hosted model for the responses to many chats, several at a time.
//
// The first request goes alone, and is sent in other forms until the server accepts one, which the others then take. After
// several failures without a success, a trivial request tells whether the chats are at fault, or the server or the account.
// Replies are saved under their chat's index and a hash of its address and request.
#pragma once

#include "rhea/eval/hosted/chat_request.h"
#include "rhea/eval/hosted/request_gate.h"
#include "rhea/hub/hosted_model.h"

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <set>
#include <span>

namespace rhea {

struct HostedOptions {
  std::string address;
  std::filesystem::path saved_replies;  // its folder must exist
  std::int64_t timeout_seconds = 300;
  std::int64_t concurrency = 1;
  RequestSettings request = {};
};

class HostedClient {
 public:
  explicit HostedClient(HostedOptions options);
  HostedClient(const HostedClient&) = delete;
  HostedClient& operator=(const HostedClient&) = delete;
  // Logs the tokens that the server has counted.
  ~HostedClient();

  // Returns nothing if the program was asked to stop. Throws Error if all requests fail, as without a valid key or credit.
  std::optional<std::vector<ChatReply>> ask(std::span<const AskedChat> chats, const std::function<void()>& on_reply);

  [[nodiscard]] std::string request_of(const AskedChat& chat, RequestForm form = {}) const;

 private:
  struct Worker;

  [[nodiscard]] std::string key_of(const AskedChat& chat) const;
  ChatReply accept(const AskedChat& chat, const HostedAnswer& answer);

  HostedAnswer send(const std::string& request, Worker& worker);
  std::vector<RequestForm> forms_for(const AskedChat& chat);
  HostedAnswer send_in_any_form(const AskedChat& chat, Worker& worker, RequestForm& form);
  void settle(const AskedChat& chat, const RequestForm& form);
  void require_working_server(const HostedAnswer& failure, const std::stop_token& stop);
  ChatReply ask_one(const AskedChat& chat, Worker& worker);

  HostedOptions options_;
  HostedModel model_;
  RequestGate gate_;
  std::map<std::string, std::string> saved_;  // by an earlier command
  bool has_read_saved_ = false;
  std::atomic<std::int64_t> reused_replies_ = 0;
  std::atomic<std::int64_t> failures_ = 0;  // since the last success
  std::atomic<bool> has_settled_ = false;
  std::mutex probe_mutex_;

  std::mutex mutex_;                          // guards the file and all below
  RequestForm common_form_;                   // from which a new kind of chat begins
  std::map<std::string, RequestForm> forms_;  // by the kind of chat
  std::set<std::string_view> warnings_;
  std::int64_t replies_ = 0;
  std::int64_t prompt_tokens_ = 0;
  std::int64_t completion_tokens_ = 0;
};

}  // namespace rhea
