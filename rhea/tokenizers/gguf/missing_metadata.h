// Tokenizer metadata that older GGUF files and Ollama's own lack, inferred from the model family.
#pragma once

#include <string_view>

namespace rhea {

class GgufFile;

// Returns whether Ollama's converter wrote this Gemma 3 file. Its engine hard-codes settings that llama.cpp reads from the file.
bool is_ollama_gemma3(const GgufFile& file);

// Returns tokenizer.ggml.pre. If the file names no pre-tokenizer, returns the family's, or "default" for an unknown family.
std::string_view pre_tokenizer_name(const GgufFile& file);

// Returns tokenizer.chat_template, else the family's template where Ollama stores it outside the file, else an empty string.
std::string_view default_chat_template(const GgufFile& file);

}  // namespace rhea
