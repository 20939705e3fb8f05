// A model as the server sees it. Any thread may read it; only the EngineLoop uses `engine`.
#pragma once

#include "rhea/inference/engine.h"
#include "rhea/inference/grammar/grammar_compiler.h"
#include "rhea/serve/chat_format.h"
#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::serve {

struct ServedModel {
  std::string name;
  std::string base_name;  // of the served model that this one was fine-tuned from; empty: none
  std::unique_ptr<Tokenizer> tokenizer;
  bool adds_bos = false;  // to a text prompt
  std::optional<ChatFormat> chat;
  std::string no_chat_reason;
  Request defaults;             // recommended sampling parameters and end tokens
  std::int64_t vocab_size = 0;  // ids that both the tokenizer and the model know
  std::int64_t context = 0;
  std::shared_ptr<Model> model;
  std::unique_ptr<Engine> engine;
  std::shared_ptr<GrammarCompiler> grammars = nullptr;  // for chats; null: they cannot be constrained
  std::string system_prompt = {};                       // of the fine-tune, which `chat` applies by default
  std::string tools = {};                               // likewise, as a JSON array in OpenAI's form
};

// Returns the tokens that end a response in a chat.
std::vector<std::int32_t> chat_end_tokens(const ServedModel& model);

// Throws ApiError (404) for an unknown name. An empty name means the first model.
const ServedModel& find_model(std::span<const ServedModel> models, std::string_view name);

// Encodes a text prompt, in which special tokens may be written out.
std::vector<std::int32_t> encode_text(const ServedModel& model, std::string_view text, bool with_bos);

// Returns what an error about a long prompt adds if the KV cache limits the context; else nothing.
std::string cache_limit_note(const ServedModel& served);

// Tells whether the text is sure to have more tokens than the model's context. Tokenizes little more than the context holds, in
// pieces, so neither time nor memory grows with the text.
bool exceeds_context(const ServedModel& model, std::string_view text);

}  // namespace rhea::serve
