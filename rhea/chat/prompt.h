// Builds the prompt that asks a model for its next response: in training, evaluation, GRPO, `rhea chat` and the server.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/response_format.h"
#include "rhea/chat/targets.h"

#include <string>
#include <string_view>

namespace rhea {

// What a generation prompt may end with, although a finished response lacks it.
struct PromptEnd {
  std::string opening;  // generation_opening()
  ThoughtMarks thought;

  [[nodiscard]] bool is_in_thought(std::string_view prompt) const { return trimmed(prompt).ends_with(trimmed(thought.open)); }
};

// If the template rejects the order of the roles or drops a system message, system messages join the first, and then consecutive
// messages of one role are merged. `input` gets the messages that were rendered. Throws the template's Error if that does not
// help.
RenderedChat render_arranged(const ChatTemplate& chat, ChatInput& input);

// `chat` carries a fine-tune's settings (prompt_settings.h); with input.tools, its tool_use() applies.
std::string build_prompt(const ChatTemplate& chat, ChatInput input);

// Makes a rendered chat begin with `prompt`, the prompt of its last response, and trains on that response from there on. A
// thought that the prompt opens is closed if the response has none.
// `starts_turn` is false if the response continues a turn, as after a tool result, whose earlier targets then stay.
// Returns false, and changes nothing, if the chat differs from the prompt in more than the beginning of that response.
bool align_with_prompt(const std::string& prompt, const PromptEnd& end, bool starts_turn, Sample& sample);

// Returns what training puts between `prompt` and an answer without reasoning: the end of an open thought, or harmony's header.
std::string text_before_answer(const ChatTemplate& chat, const ResponseFormat& format, std::string_view prompt);

// Aligns a chat whose history differs from the prompt's, by dropping that history. Only its last response has targets.
void graft_on_prompt(const std::string& prompt, const PromptEnd& end, Sample& sample);

// Writes the reasoning of the last response, which the template has dropped. The sample is aligned with `prompt`.
void insert_reasoning(std::string_view prompt, std::string_view thought, const ThoughtMarks& marks, Sample& sample);

}  // namespace rhea
