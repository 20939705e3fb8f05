// Deprecated declarations of rhea/train/step.h, which includes this header.
#pragma once

#include "rhea/train/step.h"

#include <string_view>

namespace rhea {

[[deprecated("count_skipped(progress, update) logs the reason")]]
inline std::string_view name_of(Update update) {
  switch (update) {
    case Update::kMade: return "made";
    case Update::kSkippedNoTargets: return "skipped: no valid label in the whole step";
    case Update::kSkippedOverflow: return "skipped: fp16 gradients overflowed, the loss scale shrinks";
    case Update::kSkippedOutlier: return "skipped: the loss or the gradient norm is an outlier";
  }
  return "";
}

}  // namespace rhea
