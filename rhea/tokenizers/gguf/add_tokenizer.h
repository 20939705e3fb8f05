// From a tokenizer's files to the metadata of a GGUF file.
#pragma once

#include <cstdint>
#include <filesystem>
#include <span>
#include <string_view>

namespace rhea {

class GgufWriter;

// Adds general.name and the tokenizer that load_tokenizer(path) loads: a tokenizer.json, or what another GGUF file has.
// adds_bos: whether texts begin with BOS.
// starts_with_special_token: whether prompts do, as those of chat models. Added tokens beyond `vocab_size` are left out.
// `vocab_size` is that of the model; ids without a token get a name that no text contains. end_tokens: all that end an answer.
// `model_name` changes where llama.cpp would take the model for one with another tokenizer. Throws Error for a tokenizer that
// llama.cpp does not know. is_gemma4: llama.cpp and Ollama want that family's merges as a list, not as scores.
void add_tokenizer(GgufWriter& writer, const std::filesystem::path& path, std::int64_t vocab_size,
                   std::span<const std::int32_t> end_tokens, bool adds_bos, std::string_view model_name,
                   bool starts_with_special_token = false, bool is_gemma4 = false);

}  // namespace rhea
