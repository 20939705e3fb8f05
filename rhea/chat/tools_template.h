// Tools for a model whose chat template has none.
#pragma once

#include "rhea/chat/chat_template.h"

#include <string_view>

namespace rhea {

inline constexpr std::string_view kToolsTemplate = "with_tools";

// Returns `own` behind a prologue that turns tools into plain messages, in the Hermes format, which llama.cpp and vLLM parse. The
// definitions join the system message, calls are text of the assistant, and their results are text of the user. A chat without
// tools renders as before, so the model keeps the prompts that it knows.
ChatTemplate with_tools_prologue(const ChatTemplate& own);

}  // namespace rhea
