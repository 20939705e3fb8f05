// Builds the prompt that asks a model for its next response: in training, evaluation, GRPO, `rhea chat` and the server.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/targets.h"

#include <string>
#include <string_view>

namespace rhea {

// `chat` carries a fine-tune's settings (prompt_settings.h); with input.tools, its tool_use() applies. If the template rejects
// the order of the roles or drops a system message, consecutive messages of one role are merged and system messages join the
// first. Throws the template's Error if that does not help.
std::string build_prompt(const ChatTemplate& chat, ChatInput input);

// Makes a rendered chat begin with `prompt`, the prompt of its last response, and trains on that response from there on. A
// thought that the prompt opens is closed if the response has none. `opening` is the template's generation_opening().
// `starts_turn` is false if the response continues a turn, as after a tool result, whose earlier targets then stay.
// Returns false, and changes nothing, if the chat differs from the prompt in more than the beginning of that response.
bool align_with_prompt(const std::string& prompt, std::string_view opening, bool starts_turn, Sample& sample);

}  // namespace rhea
