#include "rhea/eval/scores/blind_responses.h"

#include "rhea/eval/scores/echo.h"
#include "rhea/eval/scores/label_metrics.h"

namespace rhea {

std::vector<BlindResponses> blind_responses(std::span<const Outcome> outcomes) {
  std::vector<BlindResponses> all;
  const MajorityBaseline majority = majority_baseline(outcomes);
  if (majority.count > 1 && 10 * majority.count >= std::ssize(outcomes)) {
    all.push_back({.kind = BlindKind::kConstant, .texts = std::vector(outcomes.size(), majority.label)});
  }
  all.push_back({.kind = BlindKind::kEcho, .texts = echoed_inputs(outcomes)});
  return all;
}

}  // namespace rhea
