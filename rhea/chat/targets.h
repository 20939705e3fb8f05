// Which tokens of a text are trained on, and which are only read.
#pragma once

#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Of a conversation: what the assistant says, its last turn, or everything.
enum class TrainOn { kAssistant, kLast, kAll };
std::string_view name_of(TrainOn train_on);  // "assistant", "last", "all"

// A document before it is tokenised, and which parts of it are trained on.
struct Sample {
  std::string text;
  std::optional<std::vector<TextSpan>> targets = {};  // none: all of it
  std::set<std::string> warnings = {};                // counted over the dataset, so they must not quote the example
  std::vector<std::string> unused_fields = {};        // of the record
  bool has_reasoning = false;                         // in its text
};

enum class MaskResult {
  kExact,
  kNoTarget,  // nothing in the sample is to be trained on
  kUnclear,   // a stretch to train on begins or ends among characters that the tokenizer does not know
};

// Appends the sample's ids and as many 0 and 1: a token is a target if it stands for any byte that is one, as transformers'
// return_assistant_tokens_mask has it. Nothing is appended unless the result is kExact.
MaskResult encode_sample(const Tokenizer& tokenizer, const Sample& sample, std::vector<std::int32_t>& ids,
                         std::vector<std::uint8_t>& targets);

}  // namespace rhea
