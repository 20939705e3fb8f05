// What a Request does with one row of logits: validation, scoring, penalties, constraints and sampling.
#pragma once

#include "rhea/eval/engine.h"

#include <cstdint>
#include <span>

namespace rhea {

// Throws UsageError as Engine::submit() documents.
void check_request(const Request& request, std::int64_t context, std::int64_t vocab_size);

// Scores `token` by a row of log-probabilities whose maximum is `largest`.
ScoredToken score_token(std::span<const float> logprobs, float largest, std::int32_t token, std::int64_t top);

// Samples the token after `output`. Overwrites the logits.
std::int32_t next_token(const Request& request, std::span<const std::int32_t> output, std::span<float> logits);

// Returns the index of the choice that equals `output`, or -1.
std::int64_t finished_choice(const Request& request, std::span<const std::int32_t> output);

}  // namespace rhea
