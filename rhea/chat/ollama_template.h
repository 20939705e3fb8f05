// Converts a Jinja chat template to Ollama's Go template language.
#pragma once

#include "rhea/chat/chat_template.h"

#include <optional>
#include <string>

namespace rhea {

struct OllamaTemplate {
  std::string source;
  // False if the Jinja template edits the default system prompt (SmolLM3 removes /no_think). `source` holds the edited prompt,
  // and a SYSTEM line would override it.
  bool keeps_system_verbatim = true;
};

// Derives the text around the messages from rendered probe chats, then checks it against the Jinja template on other chats of up
// to three turns, with and without a system message. Throws Error if a prompt differs.
// `input` has the template's variables and date. `system` applies to chats without a system message. `adds_bos` says whether
// Ollama prepends BOS itself; if unset, it does unless every turn starts with BOS.
OllamaTemplate to_ollama_template(const ChatTemplate& chat, const ChatInput& input, const std::string& system,
                                  std::optional<bool> adds_bos);

}  // namespace rhea
