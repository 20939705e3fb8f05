#include "rhea/chat/thinking.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/failure.h"
#include "rhea/core/text.h"

namespace rhea {

std::optional<ProbeTurn> probe_turn(const ChatTemplate& chat, const ChatInput& fixed, bool with_reasoning) {
  const jinja::Value question = make_message("user", kProbeQuestion);
  const jinja::Value reasoning = with_reasoning ? kProbeThought : jinja::Value();
  ProbeTurn turn{.input = fixed.with_messages(
                     {question, with_field(make_message("assistant", kProbeAnswer), "reasoning_content", reasoning)}),
                 .prompt = chat.try_render(fixed, {question}, /*asks=*/true).value_or("")};
  turn.input.add_generation_prompt = false;
  failure_of([&] { turn.finished = chat.render(turn.input); });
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
  const jinja::Value question = make_message("user", kProbeQuestion);
  const std::string prompt = chat.try_render(fixed, {question}, /*asks=*/true).value_or("");
  const std::string history =
      chat.try_render(fixed, {question, make_message("assistant", kProbeAnswer), make_message("user", "And now?")}).value_or("");
  const std::size_t answer = history.rfind(kProbeAnswer);
  if (answer != std::string::npos && prompt.starts_with(history.substr(0, answer))) {
    return prompt.substr(answer);
  }
  const std::size_t mark = std::min(history.rfind('<', answer), history.size());  // which Command R7B writes before answers alone
  const bool lacks_mark = prompt.starts_with(history.substr(0, mark)) && !prompt.ends_with(history.substr(mark, answer - mark));
  return answer != std::string::npos && lacks_mark ? prompt.substr(mark) : "";
}

TemplateVariables own_thinking_switch(const ChatTemplate& chat) {
  const auto prompt_with = [&chat](const char* name, const jinja::Value& value) {
    ChatInput input = probe_variables(true);
    input.variables.emplace_back(name, value);
    return chat.try_render(input, {make_message("user", kProbeQuestion)}, /*asks=*/true).value_or("");
  };
  const std::string usual = prompt_with(kThinkingVariable, true);
  if (trimmed(usual).ends_with(kThinkClose) && trimmed(prompt_with("thinking", true)).ends_with(kThinkOpen)) {
    return {{"thinking", true}};  // DeepSeek-V3.1
  }
  const bool declines = usual.find("none") != std::string::npos && usual == prompt_with("reasoning_effort", "none");
  const bool has_effort = declines && prompt_with("reasoning_effort", "high") != usual;  // Mistral Medium 3.5
  return has_effort ? TemplateVariables{{"reasoning_effort", "high"}} : TemplateVariables();
}

ThinkingSupport thinking_support(const ChatTemplate& chat) {
  const auto prompt_with = [&chat](std::optional<bool> thinking) {
    return probe_turn(chat, probe_variables(thinking)).value_or(ProbeTurn()).prompt;
  };
  const std::string on = prompt_with(true);
  const std::string off = prompt_with(false);
  if (on == off && !own_thinking_switch(chat).empty()) {
    return ThinkingSupport::kOffByDefault;
  }
  if (on == off) {
    return trimmed(on).ends_with(kThinkOpen) ? ThinkingSupport::kOnByDefault : ThinkingSupport::kNone;
  }
  return prompt_with(std::nullopt) == off ? ThinkingSupport::kOffByDefault : ThinkingSupport::kOnByDefault;
}

}  // namespace rhea
