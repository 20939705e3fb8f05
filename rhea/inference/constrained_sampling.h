// Samples the next token among those that a grammar allows.
#pragma once

#include "rhea/inference/grammar/grammar.h"
#include "rhea/inference/sampling.h"

#include <optional>

namespace rhea {

// As sample_token(), and advances the state. May overwrite the logits. Returns nothing if no token can continue the text.
std::optional<std::int32_t> sample_in_grammar(std::span<float> logits, const SamplingOptions& options, std::uint64_t draw,
                                              GrammarState& state);

}  // namespace rhea
