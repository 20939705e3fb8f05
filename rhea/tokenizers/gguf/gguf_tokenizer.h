// The tokenizer in a GGUF file's metadata, as the files of a Hugging Face folder. load_tokenizer() reads that text, and whoever
// saves the model as a folder writes it: there is one reader, and the ids are the same in both places.
//
// Supported are byte-level BPE (tokenizer.ggml.model = gpt2) with the splitters (tokenizer.ggml.pre) of the families that Rhea
// runs, and SentencePiece's BPE (llama). Others are refused by name.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class GgufFile;
struct Splitter;

// tokenizer.json. Throws Error naming the file and the key that is wrong or not supported.
std::string tokenizer_json_of(const GgufFile& file);

// Returns an entry of its "added_tokens".
std::string added_token_json(std::size_t id, std::string_view content, bool is_special, bool strips_right = false);

// Returns its fields for a byte-level BPE, up to where "model" has its "vocab" and "merges".
std::string byte_level_stages(const Splitter& splitter, bool composes);

// tokenizer_config.json: bos_token and its relatives, add_bos_token, and the chat template if there is one.
std::string tokenizer_config_json_of(const GgufFile& file);

// The tokens that end an answer, ascending: those that the metadata names, and those with a name that llama.cpp takes for one.
std::vector<std::int32_t> end_tokens_of(const GgufFile& file);

}  // namespace rhea
