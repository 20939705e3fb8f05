// Tokens beyond those of the chat template: model.add_tokens, and the special tokens that responses are trained to hold.
#pragma once

#include <cstdint>
#include <set>

namespace rhea {

class Tokenizer;
struct Dataset;
struct FinetuneConfig;
struct Pretrained;

// Adds model.add_tokens to the base's tokenizer and matrices, except those that it has. Throws UsageError if it cannot take them.
void add_configured_tokens(const FinetuneConfig& config, Pretrained& base);

// The added tokens of a dataset, special or not.
struct UsedTokens {
  std::set<std::int32_t> all;
  std::set<std::int32_t> targets;
};

UsedTokens find_added_tokens(const Dataset& dataset, const Tokenizer& tokenizer);

// Rhea, llama.cpp and vLLM leave special tokens out of a response. So those that the responses hold, and that the chat template
// does not write, become ordinary tokens in base.tokenizer, which the run then saves. Throws UsageError if it cannot be edited.
void keep_response_tokens(const FinetuneConfig& config, const UsedTokens& used, const Tokenizer& tokenizer, Pretrained& base,
                          bool resumes);

}  // namespace rhea
