// Chat templates by name, for models that were published without one, or with one that has no tools.
#pragma once

#include "rhea/chat/chat_template.h"

#include <span>
#include <string_view>

namespace rhea {

struct KnownTemplate {
  std::string_view name;
  std::string_view source;
};

std::span<const KnownTemplate> known_templates();
const KnownTemplate* find_known_template(std::string_view name);  // null if there is none

inline constexpr std::string_view kToolsTemplate = "with_tools";

// Returns `own` behind a prologue that turns tools into plain messages, in the Hermes format, which llama.cpp and vLLM parse. The
// definitions join the system message, calls are text of the assistant, and their results are text of the user. A chat without
// tools renders as before, so the model keeps the prompts that it knows.
ChatTemplate with_tools_prologue(const ChatTemplate& own);

}  // namespace rhea
