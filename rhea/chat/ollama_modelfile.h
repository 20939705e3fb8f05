// The Modelfile from which `ollama create` imports a GGUF file: prompt template, system prompt, stop tokens and sampling.
#pragma once

#include "rhea/chat/chat_template.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

// Every sampling parameter is written, because Ollama's defaults (top_k 40, repeat_penalty 1.1) change the responses. Only an
// unset temperature or top_p is left to Ollama, and typical_p: it is off by default, and Ollama rejects it from 0.34.1.
struct ModelfileOptions {
  std::string model = {};               // a path, from the Modelfile's folder: "./model.gguf"
  std::string adapter = {};             // the same for a GGUF adapter, which Ollama rejects from 0.34.1; empty: none
  std::vector<std::string> stops = {};  // the texts of the stop tokens
  std::optional<double> temperature = {}, top_p = {};
  std::int64_t top_k = 0;
  double min_p = 0;
  double repetition_penalty = 1;
  std::int64_t repetition_window = 64;  // the number of recent tokens that are penalized
  std::string system = {};              // for chats without a system message; empty: the template's default
  std::optional<bool> adds_bos = {};    // tokenizer.ggml.add_bos_token of the GGUF file
  std::int64_t context = 0;             // in tokens; 0: Ollama's default, beyond which it cuts a prompt
  bool needs_tools = false;             // the model was trained to call tools
  std::string parser = {};              // Ollama's own parser of responses; empty: the one that Ollama chooses
};

// Returns the Modelfile of a chat model. `input` has the template's variables and date. Throws Error if Ollama would render a
// different prompt from the one that `chat` renders.
std::string ollama_modelfile(const ChatTemplate& chat, const ChatInput& input, const ModelfileOptions& options);

// Returns the Modelfile of a model without a chat template, which continues the raw prompt.
std::string ollama_completion_modelfile(const ModelfileOptions& options);

}  // namespace rhea
