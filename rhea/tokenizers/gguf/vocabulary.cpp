#include "rhea/tokenizers/gguf/vocabulary.h"

#include "rhea/core/gguf.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"
#include "rhea/tokenizers/gguf/missing_metadata.h"
#include "rhea/tokenizers/gguf/splitters.h"

#include <algorithm>
#include <iterator>
#include <set>

namespace rhea {
namespace {

// Tokens that end an answer, whatever the metadata says of them: llama.cpp's list for the families that Rhea runs.
constexpr std::string_view kEndTokens[] = {"<|eot_id|>",         "<|eom_id|>", "<|im_end|>", "<|end|>",         "<end_of_turn>",
                                           "<|endoftext|>",      "</s>",       "<EOT>",      "<|end_of_text|>", "<eos>",
                                           "<end_of_utterance>", "<|eot|>",    "<|return|>", "<|call|>"};

bool ends_answers(std::string_view token) {
  return std::find(std::begin(kEndTokens), std::end(kEndTokens), token) != std::end(kEndTokens);
}

std::vector<std::string_view> read_tokens(const GgufValue& value) {
  constexpr std::size_t kMaxVocabSize = 1 << 24;
  std::vector<std::string_view> tokens = value.strings();
  if (tokens.empty() || tokens.size() > kMaxVocabSize) {
    value.refuse("{} tokens; expected 1 to {}", tokens.size(), kMaxVocabSize);
  }
  for (std::size_t id = 0; id < tokens.size(); ++id) {
    if (valid_utf8_prefix(tokens[id]) != tokens[id].size()) {
      value.refuse("token {} ({:?}) is not UTF-8", id, tokens[id]);
    }
  }
  return tokens;
}

std::vector<GgufTokenType> read_types(const GgufFile& file, const std::vector<std::string_view>& tokens) {
  std::vector<GgufTokenType> types(tokens.size(), GgufTokenType::kNormal);
  if (const GgufValue* value = file.find("tokenizer.ggml.token_type")) {
    const std::vector<std::int64_t> numbers = value->integers();
    if (numbers.size() != tokens.size()) {
      value->refuse("{} types for {} tokens", numbers.size(), tokens.size());
    }
    std::transform(numbers.begin(), numbers.end(), types.begin(), [&](std::int64_t number) {
      if (number < 0 || number > static_cast<std::int64_t>(GgufTokenType::kByte)) {
        value->refuse("there is no type {}", number);
      }
      return static_cast<GgufTokenType>(number);
    });
  }
  for (std::size_t id = 0; id < tokens.size(); ++id) {
    types[id] = ends_answers(tokens[id]) ? GgufTokenType::kControl : types[id];
  }
  return types;
}

bool read_flag(const GgufFile& file, std::string_view key, bool otherwise) {
  const GgufValue* value = file.find(key);
  return value == nullptr ? otherwise : value->boolean();
}

std::optional<std::int32_t> read_id(const GgufFile& file, std::string_view key, std::size_t vocab_size) {
  const GgufValue* value = file.find(key);
  if (value == nullptr) {
    return std::nullopt;
  }
  return static_cast<std::int32_t>(value->integer(0, static_cast<std::int64_t>(vocab_size) - 1));
}

}  // namespace

GgufVocabulary read_gguf_vocabulary(const GgufFile& file) {
  const GgufValue& model = file["tokenizer.ggml.model"];
  GgufVocabulary result;
  result.is_sentencepiece = model.string() == "llama" || model.string() == "gemma4";
  if (!result.is_sentencepiece && model.string() != "gpt2") {
    model.refuse("tokenizers of the kind {:?} are not supported; supported are gpt2, llama and gemma4", model.string());
  }
  result.tokens = read_tokens(file["tokenizer.ggml.tokens"]);
  result.types = read_types(file, result.tokens);
  const auto id = [&](std::string_view name) {
    return read_id(file, fmt::format("tokenizer.ggml.{}_token_id", name), result.tokens.size());
  };
  result.bos = id("bos");
  result.eos = id("eos");
  result.unknown = id("unknown");
  result.padding = id("padding");
  if (result.is_sentencepiece) {  // what SentencePiece's files have where nothing else is said
    result.unknown = result.unknown.value_or(0);
    result.bos = result.bos.value_or(1);
    result.eos = result.eos.value_or(2);
  }
  const Splitter* splitter = find_splitter(pre_tokenizer_name(file));
  result.adds_bos =
      read_flag(file, "tokenizer.ggml.add_bos_token", result.is_sentencepiece || (splitter != nullptr && splitter->adds_bos));
  result.adds_bos = result.adds_bos || model.string() == "gemma4";  // as in llama.cpp
  result.adds_eos = read_flag(file, "tokenizer.ggml.add_eos_token", false);
  return result;
}

bool is_name_of_phi3(std::string_view name) {
  const std::string lower = lower_case(std::string(name));
  return lower.find("phi-3") != std::string::npos || lower.find("phi3") != std::string::npos;
}

std::vector<std::int32_t> end_tokens_of(const GgufFile& file) {
  const GgufVocabulary vocabulary = read_gguf_vocabulary(file);
  std::set<std::int32_t> ends;
  for (const std::string_view name : {"eos", "eot", "eom"}) {
    if (const auto id = read_id(file, fmt::format("tokenizer.ggml.{}_token_id", name), vocabulary.tokens.size())) {
      ends.insert(*id);
    }
  }
  for (std::size_t id = 0; id < vocabulary.tokens.size(); ++id) {
    if (ends_answers(vocabulary.tokens[id])) {
      ends.insert(static_cast<std::int32_t>(id));
    }
  }
  const auto has = [&vocabulary](std::string_view token) { return std::ranges::count(vocabulary.tokens, token) > 0; };
  if (has("<|return|>") && has("<|call|>")) {  // gpt-oss ends its thoughts with <|end|>, and goes on
    std::erase_if(ends, [&vocabulary](std::int32_t id) { return vocabulary.tokens[id] == "<|end|>"; });
  }
  return {ends.begin(), ends.end()};
}

}  // namespace rhea
