// Marks an example whose scores are only placeholders.
#pragma once

namespace rhea {

// Is among Outcome::scores, as 1, if the request failed or the reward was null. A verdict draws no gain from such an example.
inline constexpr const char* kUnscored = "unscored";

}  // namespace rhea
