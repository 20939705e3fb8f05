// The character error rate: the Levenshtein distance between responses and references over the references' length, in code
// points of NFC. It exceeds 1 if the responses are much too long.
#pragma once

#include "rhea/eval/scores/results.h"

namespace rhea {

inline constexpr const char* kCharacterErrorRate = "cer";

double reference_characters(const Outcome& outcome);
Metric character_error_rate(std::span<const Outcome> outcomes);

// Tells whether plain responses have one right spelling: the references are a few words, or some model comes close to them.
// A declared kind of column has its own metric.
bool are_transcriptions(const Task& task, std::span<const ModelResults> models);

// Adds each example's own rate to its scores, for which compute_metrics() then reports the metric.
void add_character_errors(std::span<Outcome> outcomes);

}  // namespace rhea
