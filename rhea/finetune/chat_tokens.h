// adapter.train_tokens: trains the embeddings of chat tokens that a base model never saw, so that it can learn to stop.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

class Model;
class Tokenizer;
struct Dataset;
struct FinetuneConfig;
struct Pretrained;
struct UsedTokens;

// Returns model.add_tokens, and those of adapter.train_tokens or, for "auto", the added tokens of the data that are untrained.
std::vector<std::int32_t> choose_trained_tokens(const FinetuneConfig& config, const Pretrained& base, const Dataset& dataset,
                                                const UsedTokens& used, const Tokenizer& tokenizer);

// Makes the rows of `tokens` trainable. An untrained stop token starts from the row of a trained one: its own row is nearly equal
// to those of all other unused tokens, which would be sampled in its place.
void train_tokens(Model& model, const Pretrained& base, std::span<const std::int32_t> tokens);

}  // namespace rhea
