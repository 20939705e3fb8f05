// How llama.cpp and Ollama must prompt an exported model for it to see the tokens that it sees in Rhea.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/pretrained/pretrained.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

class GgufWriter;

struct ExportPrompt {
  std::optional<ChatTemplate> chat;
  ChatInput input;                         // the template's variables and date
  bool adds_bos = false;                   // whether the runtime must prepend BOS
  bool starts_with_special_token = false;  // whether chat prompts do
  std::vector<std::int32_t> stop_tokens;
  std::vector<std::string> stop_texts;
};

// Reads the tokenizer and the chat template. `chat_template` is a value of dataset.chat_template; empty: the model's own, if any.
ExportPrompt export_prompt(const Pretrained& source, const std::string& chat_template = {});

// Adds the template and its tool_use(), with the prompt settings of `source`, to the metadata of a GGUF file.
void add_chat_templates(GgufWriter& writer, const Pretrained& source, const ChatTemplate& chat);

// Returns the longest context in which llama.cpp computes this model.
std::int64_t gguf_context(const Pretrained& source);

// Returns the Modelfile for `source` exported as `gguf`, a path from the Modelfile's folder. `seq_len` is that of its training.
// Throws Error for a chat template that cannot be converted.
std::string export_modelfile(const Pretrained& source, const ExportPrompt& prompt, const std::string& gguf,
                             std::int64_t seq_len = 0);

}  // namespace rhea
