// The part of an Ollama template for requests with tools, for chat templates that write calls as Hermes and Qwen do.
#pragma once

#include "rhea/chat/chat_template.h"

#include <optional>
#include <string>

namespace rhea {

struct OllamaChatStyle {
  std::string system;     // for chats without a system message; empty: the template's default
  std::string added_bos;  // Ollama prepends it itself
  bool trims_user = false;
  bool trims_response = false;
};

// Returns a Go template that renders a request with tools or calls as `chat` does, and any other as `without_tools`. Returns
// nothing if `chat` has no tools or writes them differently. Ollama sorts a tool's properties and a call's arguments by name.
std::optional<std::string> add_ollama_tools(const std::string& without_tools, const ChatTemplate& chat, const ChatInput& input,
                                            const OllamaChatStyle& style);

}  // namespace rhea
