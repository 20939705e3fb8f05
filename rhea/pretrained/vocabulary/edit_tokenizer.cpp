#include "rhea/pretrained/vocabulary/edit_tokenizer.h"

#include "rhea/core/gguf.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/pretrained/tokenizer_files.h"
#include "rhea/pretrained/vocabulary/edit_json.h"
#include "rhea/tokenizers/convert_tokenizer.h"
#include "rhea/tokenizers/tokenizer.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

// A token is its text, or an object with that as "content".
bool is_among_tokens(const TokenizerJson& token, std::span<const std::string> tokens) {
  const TokenizerJson text = token.is_object() ? token.value("content", TokenizerJson()) : token;
  return text.is_string() && std::ranges::count(tokens, text.get<std::string>()) > 0;
}

void unmark_entries(TokenizerJson& entries, std::span<const std::string> tokens) {
  for (TokenizerJson& entry : entries) {
    if (entry.is_object() && is_among_tokens(entry, tokens)) {
      entry["special"] = false;
    }
  }
}

// transformers also takes a token for special if one of these lists has it.
void unmark_in_config(TokenizerJson& config, std::span<const std::string> tokens) {
  if (config.contains("added_tokens_decoder")) {
    unmark_entries(config["added_tokens_decoder"], tokens);
  }
  for (const char* name : {"additional_special_tokens", "extra_special_tokens"}) {
    if (config.contains(name) && config[name].is_array()) {
      std::erase_if(config[name].get_ref<TokenizerJson::array_t&>(),
                    [tokens](const TokenizerJson& token) { return is_among_tokens(token, tokens); });
    }
  }
}

TokenizerJson ordinary_token(const std::string& text) {
  return {{"content", text}, {"single_word", false}, {"lstrip", false},
          {"rstrip", false}, {"normalized", false},  {"special", false}};
}

}  // namespace

bool can_edit_tokenizer(const Pretrained& source) {
  const std::filesystem::path file = find_tokenizer_file(source.tokenizer);
  return is_gguf(file) || is_kimi_tokenizer(file) || (file.extension() == ".json" && file.filename() != "tekken.json");
}

void add_to_tokenizer(Pretrained& source, std::span<const std::string> tokens, const std::filesystem::path& cache_folder) {
  const std::int64_t first = load_tokenizer(source.tokenizer)->vocab_size();
  TokenizerFiles files = tokenizer_files(source.tokenizer, /*chat_template=*/"");
  edit_json(files, "tokenizer.json", [&](TokenizerJson& json) {
    for (std::int64_t i = 0; i < std::ssize(tokens); ++i) {
      TokenizerJson entry = {{"id", first + i}};
      entry.update(ordinary_token(tokens[i]));
      json["added_tokens"].push_back(std::move(entry));
    }
  });
  edit_json(files, "tokenizer_config.json", [&](TokenizerJson& config) {
    for (std::int64_t i = 0; i < std::ssize(tokens) && config.contains("added_tokens_decoder"); ++i) {
      config["added_tokens_decoder"][std::to_string(first + i)] = ordinary_token(tokens[i]);
    }
  });
  source.tokenizer = store_tokenizer_files(files, cache_folder);
}

void unmark_special_tokens(Pretrained& source, std::span<const std::string> tokens, const std::filesystem::path& cache_folder) {
  TokenizerFiles files = tokenizer_files(source.tokenizer, /*chat_template=*/"");
  edit_json(files, "tokenizer.json", [tokens](TokenizerJson& json) { unmark_entries(json["added_tokens"], tokens); });
  edit_json(files, "tokenizer_config.json", [tokens](TokenizerJson& config) { unmark_in_config(config, tokens); });
  source.tokenizer = store_tokenizer_files(files, cache_folder);
}

}  // namespace rhea
