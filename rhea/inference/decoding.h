// What a Request does with one row of logits: validation, scoring, penalties, constraints and sampling.
#pragma once

#include "rhea/inference/engine.h"
#include "rhea/inference/grammar/grammar.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <optional>
#include <span>

namespace rhea {

// Throws UsageError as Engine::submit() documents.
void check_request(const Request& request, std::int64_t context, std::int64_t vocab_size);

// Tells whether the request takes the model's likeliest token wherever its constraints allow that.
bool decodes_greedily(const Request& request);

// The log-softmax of logits [rows, vocab], on the CPU.
class Logprobs {
 public:
  explicit Logprobs(const at::Tensor& logits) : rows_(logits.log_softmax(-1).cpu()), largest_(rows_.amax(-1)) {}

  // Scores a token and the `top` likeliest ones. Throws Error for NaN.
  [[nodiscard]] ScoredToken score(std::int64_t row, std::int32_t token, std::int64_t top) const;

 private:
  at::Tensor rows_, largest_;
};

// Samples the token after `output`, and advances the state of the request's grammar, if it has one. Overwrites the logits.
// Returns nothing if no token can continue the grammar.
std::optional<std::int32_t> next_token(const Request& request, std::span<const std::int32_t> output, std::span<float> logits,
                                       GrammarState* state);

// One request's part of a decoding step. It has a row of logits after its output, and one after each proposed token.
struct Verification {
  const Request* request = nullptr;
  std::span<const std::int32_t> output = {};
  std::span<const std::int32_t> proposed = {};
  GrammarState* state = nullptr;
  std::int64_t first_row = 0;

  std::vector<ScoredToken> sampled = {};
  bool is_stuck = false;  // no token can continue the grammar after these
};

// Samples each request's rows in turn, until a token is not the proposed one. Overwrites the logits, which are on the CPU.
void sample_and_verify(std::span<Verification> verifications, const at::Tensor& logits, std::int64_t vocab_size);

// Returns the index of the choice that equals `output`, or -1.
std::int64_t finished_choice(const Request& request, std::span<const std::int32_t> output);

}  // namespace rhea
