// Decides whether a run replays general chats (train/objectives/replay.h), and tokenizes them as the result will be prompted.
#pragma once

#include <memory>

namespace rhea {

class FinetunePlan;
struct ReplayPlan;

// The weight that adapter.replay=-1 stands for. benchmarks/README.md has the measurements.
inline constexpr double kUsualReplayWeight = 0.5;

// Returns null for a recipe that has no replay. Throws UsageError if a weight was given that cannot be applied.
std::shared_ptr<const ReplayPlan> plan_replay(const FinetunePlan& plan);

}  // namespace rhea
