// What the built-in metrics measure.
#pragma once

#include "rhea/eval/tasks/task.h"

namespace rhea {

enum class MetricBasis : std::uint8_t {
  kResponses,
  kSpelling,    // of the responses
  kLikelihood,  // of given texts
  kTokenLoss    // of the references, which depends on the tokenizer
};

struct MetricTraits {
  std::string label;  // in plain words
  MetricBasis basis = MetricBasis::kResponses;
};

// Any other metric, such as a recipe's own, is of the responses and goes by its name.
MetricTraits traits_of(std::string_view metric, TaskKind kind);

}  // namespace rhea
