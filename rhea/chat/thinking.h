// What a chat template does about reasoning, found by rendering probe chats.
#pragma once

#include "rhea/chat/chat_template.h"

#include <optional>
#include <string>
#include <string_view>

namespace rhea {

inline constexpr const char* kThinkingVariable = "enable_thinking";
inline constexpr std::string_view kProbeQuestion = "Which probe?";
inline constexpr std::string_view kProbeThought = "Let me see.";
inline constexpr std::string_view kProbeAnswer = "This probe.";

// A chat of one question and one response.
struct ProbeTurn {
  ChatInput input = {};
  RenderedChat finished = {};
  std::size_t answer = 0;       // where the response's content begins in finished.text
  std::string prompt = {};      // what asks for that response
  std::size_t prompt_tail = 0;  // where the question ends in `prompt`
};

// `fixed` has the template's variables. Returns nothing if the template rejects such a chat or drops a message.
std::optional<ProbeTurn> probe_turn(const ChatTemplate& chat, const ChatInput& fixed, bool with_reasoning = false);

// Returns variables for probes that need no tokenizer: stand-ins for BOS and EOS, and the thinking switch if it is set.
ChatInput probe_variables(std::optional<bool> thinking);

// Returns what ends the generation prompt although the turns of a chat's history lack it, such as Gemma 4's empty thought.
std::string generation_opening(const ChatTemplate& chat, const ChatInput& fixed);

// Returns the variable that asks for reasoning if the template does not read enable_thinking, and its prompt declines reasoning.
TemplateVariables own_thinking_switch(const ChatTemplate& chat);

enum class ThinkingSupport {
  kNone,  // the prompt is the same with and without thinking
  kOffByDefault,
  kOnByDefault,
};
ThinkingSupport thinking_support(const ChatTemplate& chat);

}  // namespace rhea
