#include "rhea/chat/thinking.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

namespace rhea {
namespace {

constexpr std::string_view kProbeQuestion = "Which probe?";
constexpr std::string_view kProbeAnswer = "This probe.";

}  // namespace

bool ends_in_thought(std::string_view prompt) {
  return trimmed(prompt).ends_with(kThinkOpen);
}

std::optional<ProbeTurn> probe_turn(const ChatTemplate& chat, ChatInput fixed, bool with_reasoning) {
  const jinja::Value question = make_message("user", kProbeQuestion);
  jinja::Value response = make_message("assistant", kProbeAnswer);
  if (with_reasoning) {
    response = with_field(response, "reasoning_content", "Let me see.");
  }
  ProbeTurn turn;
  try {
    fixed.messages = jinja::Value::list({question});
    fixed.add_generation_prompt = true;
    turn.prompt = chat.render(fixed).text;
    fixed.messages = jinja::Value::list({question, response});
    fixed.add_generation_prompt = false;
    turn.finished = chat.render(fixed);
  } catch (const Error&) {
    return std::nullopt;
  }
  turn.input = std::move(fixed);
  turn.answer = turn.finished.text.rfind(kProbeAnswer);
  const std::size_t asked = turn.prompt.rfind(kProbeQuestion);
  if (turn.answer == std::string::npos || asked == std::string::npos) {
    return std::nullopt;
  }
  turn.prompt_tail = asked + kProbeQuestion.size();
  return turn;
}

ChatInput probe_variables(std::optional<bool> thinking) {
  ChatInput input{.messages = {}, .variables = {{"bos_token", "<s>"}, {"eos_token", "</s>"}}};
  if (thinking) {
    input.variables.emplace_back(kThinkingVariable, *thinking);
  }
  return input;
}

std::string generation_opening(const ChatTemplate& chat, const ChatInput& fixed) {
  std::optional<ProbeTurn> turn = probe_turn(chat, fixed);
  if (!turn) {
    return {};
  }
  std::vector<jinja::Value> messages = jinja::iterate(turn->input.messages);
  messages.push_back(make_message("user", "And now?"));
  turn->input.messages = jinja::Value::list(std::move(messages));
  try {
    const std::string history = chat.render(turn->input).text;
    const std::string_view header = std::string_view(history).substr(0, history.rfind(kProbeAnswer));
    return turn->prompt.starts_with(header) ? turn->prompt.substr(header.size()) : "";
  } catch (const Error&) {
    return {};
  }
}

ThinkingSupport thinking_support(const ChatTemplate& chat) {
  const auto prompt_with = [&chat](std::optional<bool> thinking) {
    return probe_turn(chat, probe_variables(thinking)).value_or(ProbeTurn()).prompt;
  };
  const std::string on = prompt_with(true);
  const std::string off = prompt_with(false);
  if (on == off) {
    return ends_in_thought(on) ? ThinkingSupport::kOnByDefault : ThinkingSupport::kNone;
  }
  return prompt_with(std::nullopt) == off ? ThinkingSupport::kOffByDefault : ThinkingSupport::kOnByDefault;
}

}  // namespace rhea
