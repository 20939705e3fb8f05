// Generating text with a key-value cache: the prompt in a few large steps, then one token at a time.
#pragma once

#include "rhea/core/stop_signal.h"
#include "rhea/inference/sampling.h"
#include "rhea/models/model.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace rhea {

class Grammar;

struct GenerateOptions {
  SamplingOptions sampling = {};
  double repetition_penalty = 1;  // above 1: tokens of the text become less likely to come again (Keskar et al. 2019)
  std::int64_t max_new_tokens = 200;
  std::int64_t vocab_size = 0;  // only ids below this, where the tokenizer has fewer than the model; 0: all of the model's
  std::vector<std::int32_t> end_tokens = {};           // any of them ends the text and is not part of it
  std::function<bool()> should_stop = stop_requested;  // asked before each step
  std::shared_ptr<const Grammar> grammar = nullptr;    // constrains the text; compiled with end_tokens
};

// What the model has read and written so far. A next prompt that begins with the same tokens, as that of a chat's next turn does,
// costs only what is new in it.
struct TokenCache {
  std::vector<std::int32_t> tokens;
  KeyValueCache values;  // of these tokens
};

// The new tokens after the prompt (at least one token). Stops early at an end token, where the model's positions end, and when it
// should. on_token, where given, sees each token as soon as it is chosen. No gradients.
std::vector<std::int32_t> generate(Model& model, std::span<const std::int32_t> prompt, const GenerateOptions& options,
                                   const std::function<void(std::int32_t)>& on_token = {}, TokenCache* cache = nullptr);

}  // namespace rhea
