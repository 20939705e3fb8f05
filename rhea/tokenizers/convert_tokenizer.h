// The tokenizers that Rhea reads, saves and exports as a tokenizer.json, although their models have none: that in a GGUF file,
// and Kimi's tiktoken.model, whose pattern is only in a Python file.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

namespace rhea {

struct ConvertedTokenizer {
  std::string json;    // tokenizer.json
  std::string config;  // tokenizer_config.json
};

bool is_kimi_tokenizer(const std::filesystem::path& file);

// Returns nothing for any other file. Throws Error naming what is wrong or not supported.
std::optional<ConvertedTokenizer> convert_tokenizer(const std::filesystem::path& file);

}  // namespace rhea
