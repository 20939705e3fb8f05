// Writes and reads the lines that reward_program.h describes.
#include "rhea/chat/messages.h"
#include "rhea/core/error.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/finetune/grpo/episodes/episode_chat.h"
#include "rhea/finetune/grpo/reward_program.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

double reward_or_null(const JsonView& value) {
  return value.is_null() ? kNoReward : value.number();
}

std::optional<EpisodeScore> read_score(const JsonView& answer) {
  const std::optional<JsonView> total = answer.find("reward");
  const std::optional<JsonView> named = answer.find("rewards");
  if (!total && !named) {
    return std::nullopt;
  }
  EpisodeScore score;
  if (named) {
    for (const auto& [name, value] : named->fields()) {
      score.parts.emplace_back(name, reward_or_null(value));
      score.reward = add_reward(score.reward, reward_or_null(value));
    }
  }
  if (total) {
    score.reward = reward_or_null(*total);
  }
  return score;
}

std::vector<jinja::Value> read_optional_messages(const JsonView& answer, std::string_view name) {
  return answer.has(name) && !answer[name].items().empty() ? read_messages(answer[name]) : std::vector<jinja::Value>();
}

void read_turn(const JsonView& answer, ProgramReply& reply) {
  constexpr auto kMembers = std::to_array<std::string_view>({"request", "reward", "rewards", "messages", "prompt", "tools"});
  for (const std::string_view name : answer.names()) {
    if (std::ranges::count(kMembers, name) == 0) {
      answer[name].refuse("expected one of the members {}", fmt::join(kMembers, ", "));
    }
  }
  reply.messages = read_optional_messages(answer, "messages");
  reply.prompt = read_optional_messages(answer, "prompt");
  if (!reply.messages.empty() && is_assistant(reply.messages.back())) {
    answer["messages"].refuse("the last message must be for the model to answer, not the assistant's");
  }
  if (answer.has("tools")) {
    reply.tools = read_tools(answer["tools"]);
  }
}

}  // namespace

std::string rollout_json_members(const Rollout& rollout) {
  const bool is_episode = rollout.episode > 0;
  std::string members = fmt::format(
      R"("prompt": {}, "completion": {}, "response": {}, "reference": {}, "truncated": {}, "tokens": [{}], "columns": {}, )"
      R"("messages": {})",
      json_string(rollout.prompt), json_string(rollout.completion), json_string(rollout.response), json_string(rollout.reference),
      rollout.is_truncated, fmt::join(rollout.tokens, ", "), rollout.record.columns,
      messages_json(is_episode ? rollout.messages
                               : std::vector{parse_response(rollout.completion, rollout.tools, rollout.format)}));
  if (is_episode) {
    members += fmt::format(R"(, "prompt_messages": {}, "turn": {})", messages_json(rollout.prompt_messages), rollout.turns);
  }
  return members;
}

ProgramReply parse_program_reply(std::string line, const std::function<bool(std::int64_t request)>& is_turn) {
  const std::string name = "its answer";
  JsonParser parser;
  const JsonView answer = parser.parse(name, line);
  if (!answer.is_object()) {
    return {.score = EpisodeScore{.reward = reward_or_null(answer)}};
  }
  ProgramReply reply{.score = read_score(answer)};
  if (answer.has("request") && !answer["request"].is_object() && !answer["request"].is_string()) {
    reply.request = answer["request"].integer(1, INT64_MAX);
  }
  if (is_turn(reply.request)) {
    read_turn(answer, reply);
  } else if (!reply.score) {
    answer.refuse(R"(a final request needs "reward" or "rewards")");
  }
  return reply;
}

}  // namespace rhea
