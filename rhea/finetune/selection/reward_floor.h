// In an evaluation, an example without a reward is marked with kUnscored and gets the floor: the lower of 0 and the lowest
// reward.
//
// Where rewards are negative, a model that answers only easy examples has a high floor. Models are therefore compared at the
// lowest of their floors.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/selection/eval_history.h"

namespace rhea {

// Members of a history's line, and of EvalEntry::values. Each is absent if it is 0 or was not measured.
inline constexpr const char* kUnscoredShare = "unscored_share";
inline constexpr const char* kRewardFloor = "reward_floor";

// Both skip outcomes without the score "reward". The second sets those that are NaN or marked, and returns their number.
double reward_floor(std::span<const Outcome> outcomes);
std::int64_t apply_reward_floor(std::span<Outcome> outcomes, double floor);

// Applies the outcomes' own floor, with a warning. Throws Error if all rewards are NaN.
void fill_null_rewards(std::span<Outcome> outcomes);

EvalEntry with_reward_floor(EvalEntry entry, std::span<const Outcome> outcomes);

// Compares two entries that have a reward. Of equal ones, that with fewer unscored examples wins. Returns nothing for a tie.
std::optional<bool> wins_by_reward(const EvalEntry& a, const EvalEntry& b);

}  // namespace rhea
