// The responses that take no understanding of a task. The task's own scorer grades them, so every metric gets these baselines.
#pragma once

#include "rhea/eval/scores/run_task.h"

#include <span>

namespace rhea {

enum class BlindKind : std::uint8_t { kConstant, kEcho };

struct BlindResponses {
  BlindKind kind = BlindKind::kConstant;
  std::vector<std::string> texts = {};  // one per example
};

// Returns the commonest reference for all examples, if a tenth of them have it, and an echo of each input.
std::vector<BlindResponses> blind_responses(std::span<const Outcome> outcomes);

}  // namespace rhea
