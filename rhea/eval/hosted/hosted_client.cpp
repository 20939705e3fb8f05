#include "rhea/eval/hosted/hosted_client.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/hash.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/eval/hosted/chat_reply.h"
#include "rhea/eval/hosted/saved_replies.h"
#include "rhea/hub/http.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <thread>

namespace rhea {
namespace {

constexpr int kMostTries = 6;  // of one request. As many failures in a row put the server in doubt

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

// A server may take one schema and reject another, or reject any beside tools.
std::string kind_of_chat(const AskedChat& chat) {
  const bool has_system = !chat.instruction.empty() || string_field(chat.messages.front(), "role") == "system";
  return fmt::format("{} {} {:x}", has_system, chat.tools.truth(), xxh64(chat.json_schema));
}

std::string without_row_number(const std::string& key) {
  return key.substr(key.find('-') + 1);
}

ApiReply reply_saved_under(const std::string& key, const std::map<std::string, std::string>& replies) {
  const auto found = replies.find(replies.contains(key) ? key : without_row_number(key));
  return found != replies.end() ? read_api_reply(found->second) : ApiReply();
}

// Such samples have no seed.
bool samples_by_extra_body(const RequestSettings& settings) {
  const jinja::Dictionary* extra = settings.extra_body.dictionary();
  const jinja::Value* temperature = extra != nullptr ? extra->find("temperature") : nullptr;
  const jinja::Value* seed = extra != nullptr ? extra->find("seed") : nullptr;
  return (temperature != nullptr && temperature->truth()) || (settings.temperature > 0 && seed != nullptr && seed->is_none());
}

// A row keeps its reply when the rows before it change. Samples of one prompt differ in their seeds, and so in their keys.
std::map<std::string, std::string> reusable_replies(const HostedOptions& options) {
  std::map<std::string, std::string> replies = read_saved_replies(options.saved_replies);
  if (!samples_by_extra_body(options.request)) {
    std::map<std::string, std::string> by_request;
    for (const auto& [key, body] : replies) {
      by_request.try_emplace(without_row_number(key), body);
    }
    replies.merge(by_request);
  }
  return replies;
}

int tries_after(HostedFailure failure, bool is_probe) {
  switch (failure) {
    case HostedFailure::kTemporary: return is_probe ? kMostTries / 2 : kMostTries;
    case HostedFailure::kUnfinished: return 2;  // each may be charged for
    default: return 1;
  }
}

}  // namespace

struct HostedClient::Worker {
  std::stop_token stop;
  bool is_probe = false;
  HttpClient http = {};
};

HostedClient::HostedClient(HostedOptions options)
    : options_(std::move(options)),
      model_(options_.address, options_.timeout_seconds),
      gate_(options_.concurrency),
      common_form_{.has_new_limit_name = model_.is_of_openai()} {
  log_info("the prompts are sent to {}", model_.url());
}

HostedClient::~HostedClient() {
  if (std::error_code ignored; reused_replies_ > 0) {
    warn_about(
        "saved_replies",
        "{} replies of {} are those that an earlier command has saved in {}. They are out of date if that model has changed",
        with_thousands(reused_replies_.load()), options_.address,
        std::filesystem::weakly_canonical(options_.saved_replies, ignored).string());
  }
  if (replies_ > 0) {
    log_info("{} gave {} replies, for which it counted {} prompt tokens and {} completion tokens", options_.address,
             with_thousands(replies_), with_thousands(prompt_tokens_), with_thousands(completion_tokens_));
  }
}

std::string HostedClient::request_of(const AskedChat& chat, RequestForm form) const {
  return chat_request(model_.name(), options_.request, chat, form);
}

std::string HostedClient::key_of(const AskedChat& chat) const {
  const std::string request = request_of(chat, {.schema = SchemaForm::kLoose, .has_new_limit_name = model_.is_of_openai()});
  return fmt::format("{}-{:016x}", chat.index, xxh64(model_.url() + request));
}

ChatReply HostedClient::accept(const AskedChat& chat, const HostedAnswer& answer) {
  const std::string key = key_of(chat);
  const auto [prompt_tokens, completion_tokens] = usage_of_reply(answer.body);
  const std::scoped_lock lock(mutex_);
  ++replies_;
  prompt_tokens_ += prompt_tokens;
  completion_tokens_ += completion_tokens;
  save_reply(options_.saved_replies, key, answer.body);
  return read_chat_reply(chat, read_api_reply(answer.body));
}

// A rate limit uses up no try. An exception stops all workers, so none waits for the place that it leaves taken.
HostedAnswer HostedClient::send(const std::string& request, Worker& worker) {
  constexpr std::chrono::milliseconds kLongestPause = std::chrono::minutes(5);
  for (int tries = 0;;) {
    const auto sent = gate_.enter(worker.stop);
    HostedAnswer answer = model_.complete(worker.http, request);
    const bool waits = answer.failure == HostedFailure::kRateLimit && gate_.note_rate_limit(sent, answer.pause);
    gate_.leave();
    if (waits) {
      continue;
    }
    if (answer.failure == HostedFailure::kNone) {
      gate_.note_success();
      failures_ = 0;
      return answer;
    }
    ++failures_;
    const std::chrono::milliseconds pause(100 << (2 * tries));
    if (++tries >= tries_after(answer.failure, worker.is_probe)) {
      return answer;
    }
    if (pause > std::chrono::seconds(5)) {
      log_info("{}: trying again", answer.problem);
    }
    pause_for(std::clamp(answer.pause, pause, kLongestPause), worker.stop);
  }
}

std::vector<RequestForm> HostedClient::forms_for(const AskedChat& chat) {
  std::unique_lock lock(mutex_);
  if (const auto settled = forms_.find(kind_of_chat(chat)); settled != forms_.end()) {
    return {settled->second};
  }
  const std::vector<RequestForm> all = forms_from(common_form_);
  lock.unlock();
  std::vector<RequestForm> distinct;
  std::set<std::uint64_t> requests;
  std::ranges::copy_if(all, std::back_inserter(distinct),
                       [&](const RequestForm& form) { return requests.insert(xxh64(request_of(chat, form))).second; });
  return distinct;
}

// Sets `form` to the last that was sent. If all are rejected, any of the server's reasons may be the one that matters.
HostedAnswer HostedClient::send_in_any_form(const AskedChat& chat, Worker& worker, RequestForm& form) {
  constexpr std::size_t kMostReasons = 4;
  std::vector<std::string> reasons;
  for (std::vector<RequestForm> forms = forms_for(chat); !forms.empty();) {
    form = forms.front();
    forms.erase(forms.begin());
    HostedAnswer answer = send(request_of(chat, form), worker);
    if (answer.failure == HostedFailure::kNone) {
      settle(chat, form);
    }
    if (answer.failure != HostedFailure::kRejected) {
      return answer;
    }
    if (!prefer_forms_by_error(form, answer.problem, forms) && !forms.empty() && reasons.empty()) {
      forms.insert(forms.begin(), form);  // only this generation may have failed
    }
    if (reasons.size() < kMostReasons && std::ranges::count(reasons, answer.problem) == 0) {
      reasons.push_back(answer.problem);
    }
  }
  return {.failure = HostedFailure::kRejected, .problem = fmt::to_string(fmt::join(reasons, "; in another form, "))};
}

void HostedClient::settle(const AskedChat& chat, const RequestForm& form) {
  const std::scoped_lock lock(mutex_);
  RequestForm& settled = forms_.try_emplace(kind_of_chat(chat), form).first->second;
  settled.repeats_schema = settled.repeats_schema || form.repeats_schema;
  if (!has_settled_.exchange(true)) {
    common_form_ = form;
    common_form_.schema = SchemaForm::kStrict;
  }
  const auto warn_once = [this](bool holds, std::string_view what) {
    if (holds && warnings_.insert(what).second) {
      warn_about("hosted_request", "{} {}", options_.address, what);
    }
  };
  if (form.has_new_limit_name && warnings_.insert("max_tokens").second) {
    log_info("{} rejects max_tokens, which is sent as max_completion_tokens instead", options_.address);
  }
  warn_once(form.drops_temperature,
            "rejects the temperature, which is left out. It may sample, and answer differently each time");
  warn_once(form.drops_seed, "rejects the seed, which is left out");
  warn_once(form.drops_system_role, "rejects a system prompt, which begins the user's message instead");
  warn_once(form.tells_schema() && !chat.is_schema_a_hint,
            "rejects or ignores the schema in response_format. The prompt has it instead, and each reply is checked");
}

void HostedClient::require_working_server(const HostedAnswer& failure, const std::stop_token& stop) {
  const std::scoped_lock lock(probe_mutex_);
  const std::int64_t enough = failure.failure == HostedFailure::kRateLimit ? 1 : kMostTries;
  if (failures_ < enough) {
    return;
  }
  Worker probe{.stop = stop, .is_probe = true};
  RequestForm form;
  const HostedAnswer answer = send_in_any_form({.messages = {make_message("user", "Reply with OK.")}}, probe, form);
  if (answer.failure != HostedFailure::kNone && failures_ > enough) {  // else another has succeeded meanwhile
    fail("all requests to {} fail ({}). The same command asks only for the missing replies", model_.url(), failure.problem);
  }
}

ChatReply HostedClient::ask_one(const AskedChat& chat, Worker& worker) {
  if (chat.messages.empty()) {
    return {.problem = "it has no prompt"};
  }
  if (ChatReply saved = read_chat_reply(chat, reply_saved_under(key_of(chat), saved_)); !saved.is_worth_repeating) {
    ++reused_replies_;
    return saved;
  }
  RequestForm form;
  HostedAnswer answer = send_in_any_form(chat, worker, form);
  if (answer.failure != HostedFailure::kNone) {
    require_working_server(answer, worker.stop);
    return {.problem = answer.problem,
            .is_worth_repeating = true,
            .is_outage = answer.failure == HostedFailure::kTemporary || answer.failure == HostedFailure::kRateLimit};
  }
  ChatReply reply = accept(chat, answer);
  RequestForm telling = form;
  telling.repeats_schema = true;
  if (!reply.is_misfit() || request_of(chat, telling) == request_of(chat, form)) {
    return reply;
  }
  answer = send(request_of(chat, telling), worker);
  if (answer.failure != HostedFailure::kNone) {
    return reply;
  }
  settle(chat, telling);
  return accept(chat, answer);
}

// After a failure, the requests on their way still end, so that their replies are saved.
std::optional<std::vector<ChatReply>> HostedClient::ask(std::span<const AskedChat> chats, const std::function<void()>& on_reply) {
  if (!has_read_saved_) {
    saved_ = reusable_replies(options_);
    has_read_saved_ = true;
  }
  std::vector<ChatReply> replies(chats.size());
  std::atomic<std::size_t> next = 0;
  std::stop_source failed;
  std::exception_ptr error;
  const auto work = [&](bool only_settles) {
    try {
      Worker worker{.stop = failed.get_token()};
      while (!(only_settles && has_settled_)) {
        const std::size_t i = next++;
        if (i >= chats.size()) {
          return;
        }
        replies[i] = ask_one(chats[i], worker);
        const std::scoped_lock lock(mutex_);
        on_reply();
      }
    } catch (...) {
      if (failed.request_stop()) {
        error = std::current_exception();
      }
    }
  };
  work(/*only_settles=*/true);
  std::vector<std::jthread> workers(std::min<std::size_t>(options_.concurrency, chats.size()));
  std::ranges::generate(workers, [&work] { return std::jthread(work, /*only_settles=*/false); });
  workers.clear();
  if (stop_requested()) {
    return std::nullopt;
  }
  if (error) {
    std::rethrow_exception(error);
  }
  if (std::ranges::any_of(replies, &ChatReply::is_worth_repeating)) {
    mark_replies_incomplete(options_.saved_replies);
  }
  return replies;
}

}  // namespace rhea
