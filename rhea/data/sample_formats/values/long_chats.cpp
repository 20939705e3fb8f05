#include "rhea/data/sample_formats/values/long_chats.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr const char* kShortenedWarning =
    "the chat is longer than a sequence, so its oldest exchanges are left out. To keep them, raise training.seq_len";

bool has_role(const jinja::Value& message, std::string_view role) {
  return string_field(message, "role") == role;
}

// The places at which a shortened chat may continue, from the mildest on.
struct ChatCuts {
  std::vector<std::size_t> places = {};
  std::size_t request = 0;  // the user's last message before the last response
  std::size_t answer = 0;   // the first message after that
};

ChatCuts cuts_of(const std::vector<jinja::Value>& messages) {
  std::size_t last = messages.size();
  while (last > 0 && (!is_assistant(messages[last - 1]) || is_masked(messages[last - 1]))) {
    --last;
  }
  ChatCuts cuts;
  std::vector<std::size_t> rounds;
  bool has_exchange = false;
  for (std::size_t i = 1; i < last; ++i) {
    has_exchange = has_exchange || is_assistant(messages[i - 1]);
    const bool follows_user = has_role(messages[i - 1], "user");
    if (has_role(messages[i], "user") && !follows_user && has_exchange) {
      cuts.places.push_back(i);
      cuts.request = i;
    } else if (is_assistant(messages[i]) && follows_user) {
      cuts.answer = i;
      rounds.clear();
    } else if (is_assistant(messages[i]) && has_role(messages[i - 1], "tool") && i + 1 < last) {
      rounds.push_back(i);
    }
  }
  cuts.places.insert(cuts.places.end(), rounds.begin(), rounds.end());
  return cuts;
}

std::vector<jinja::Value> continued_at(const std::vector<jinja::Value>& messages, const ChatCuts& cuts, std::size_t place) {
  std::vector<jinja::Value> kept;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    const bool is_instruction = has_role(messages[i], "system") || has_role(messages[i], "developer");
    if (i >= place || is_instruction || (i >= cuts.request && i < cuts.answer)) {
      kept.push_back(messages[i]);
    }
  }
  return kept;
}

bool is_within(const ChatLimit& limit, std::string_view text) {
  return std::ssize(text) < limit.tokens || std::ssize(limit.tokenizer->encode_located(text)) <= limit.tokens;
}

bool begins_last_target(const ChatLimit& limit, const Sample& sample) {
  const bool has_spans = sample.targets && !sample.targets->empty();
  return has_spans && is_within(limit, std::string_view(sample.text).substr(0, sample.targets->back().begin + 1));
}

}  // namespace

std::string ChatLimit::describe() const {
  return tokens > 0 ? fmt::format(", shortened to {} tokens", tokens) : "";
}

// What follows the last target is truncated without a loss.
bool keeps_targets(const ChatLimit& limit, const Sample& sample) {
  const bool has_spans = sample.targets && !sample.targets->empty();
  return limit.tokens == 0 ||
         is_within(limit, std::string_view(sample.text).substr(0, has_spans ? sample.targets->back().end : std::string::npos));
}

Sample render_within(const ChatLimit& limit, const std::vector<jinja::Value>& messages, const RenderChat& render) {
  Sample whole = render(messages);
  const ChatCuts cuts = limit.tokens > 0 ? cuts_of(messages) : ChatCuts();
  if (cuts.places.empty() || keeps_targets(limit, whole)) {
    return whole;
  }
  const auto render_at = [&](std::size_t place) { return render(continued_at(messages, cuts, place)); };
  const auto is_too_long = [&](std::size_t place) { return !keeps_targets(limit, render_at(place)); };
  Sample shortened = render_at(*std::partition_point(cuts.places.begin(), cuts.places.end() - 1, is_too_long));
  if (!keeps_targets(limit, shortened) && !begins_last_target(limit, shortened)) {
    return whole;
  }
  shortened.warnings.emplace(kShortenedWarning);
  return shortened;
}

}  // namespace rhea
