// The parts of a GRPO step that the EpisodeSampler is made of.
#pragma once

#include "rhea/data/loader/data_position.h"
#include "rhea/finetune/grpo/rewards.h"
#include "rhea/finetune/grpo/rollouts.h"

#include <functional>

namespace rhea {

struct Batch;
struct Layout;
struct RunContext;

// Returns this rank's prompts. One whose reference does not fit into its sequence is read again from its corpus, and one that
// does not fit itself is left out.
std::vector<Rollout> prompts_of_step(const RunContext& run, std::span<const Batch> batches, const RolloutOptions& options);

// Calls `sample` with a model that decodes, and the step's seed. A collective. Each rank may decode what it likes, but the ranks
// of a tensor-parallel group must do the same, with the options of sampling_engine().
void with_sampling_model(RunContext& run, const std::function<void(Model&, std::uint64_t seed)>& sample);

// Returns the message of what `work` throws, or an empty string.
std::string problem_of(const std::function<void()>& work);

// If any rank has a problem, saves a checkpoint that resumes at `position`, and throws Error. A collective.
void stop_on_problem(RunContext& run, const std::string& problem, const DataPosition& position);

// Gives the ranks of a tensor-parallel group the same KV cache, on which the engine's batches depend.
EngineOptions sampling_engine(const RunContext& run, EngineOptions options);

// As score_batch(). Of a tensor-parallel group, the first rank scores for all.
void score_once_per_group(const Layout& layout, const Reward& reward, std::span<Rollout> batch);

}  // namespace rhea
