// Finds out before training whether `rhea export` will be able to write the result for llama.cpp and Ollama.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <optional>
#include <string>

namespace rhea {

// Returns why the model and its tokenizer cannot be written as GGUF, or why its chat template gives no Modelfile, as a sentence
// for a warning; nothing if both work. Reads no weights. `chat_template` is dataset.chat_template; empty: the model's own.
std::optional<std::string> why_not_exportable(const Pretrained& source, const std::string& chat_template = {});

}  // namespace rhea
