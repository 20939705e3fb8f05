// Finds the models that Ollama has pulled or created, by their Ollama names. Only reads Ollama's files: no server, no download.
//
// The store is OLLAMA_MODELS, or else ~/.ollama/models and the folders of the system service.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

// Returns true for MODEL:TAG, and for MODEL and [HOST/]USER/MODEL:TAG if the store has them. USER/MODEL without a tag always
// means the Hugging Face hub.
bool is_ollama_name(const std::string& name);

// Returns the model's GGUF blob. Throws UsageError if the model is not installed, and Error if it is not one plain GGUF file.
std::filesystem::path find_ollama_model(const std::string& name);

// Returns the SYSTEM of its Modelfile; empty if it has none.
std::string ollama_system_prompt(const std::string& name);

}  // namespace rhea
