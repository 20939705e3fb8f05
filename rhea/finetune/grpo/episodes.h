// Samples and scores the episodes of a GRPO step. An episode is one completion, or with grpo.max_turns a chat in which a program
// replies to the model (reward_program.h). Only the tokens that the model has sampled are trained on.
#pragma once

#include "rhea/data/loader/data_position.h"
#include "rhea/finetune/grpo/rewards.h"

#include <memory>
#include <span>

namespace rhea {

class FinetunePlan;
class TrainingRun;
struct Batch;
struct Environment;

class Episodes {
 public:
  explicit Episodes(std::vector<Rollout> rollouts, std::optional<double> kl_sum = std::nullopt)
      : rollouts_(std::make_shared<std::vector<Rollout>>(std::move(rollouts))), kl_sum_(kl_sum) {}

  // A recipe may change their rewards and advantages, but not their tokens or their order. `tokens` includes those of the
  // replies.
  [[nodiscard]] std::span<Rollout> rollouts() const { return *rollouts_; }
  // Over the sampled tokens, in the steps that measure it.
  [[nodiscard]] std::optional<double> kl_sum() const { return kl_sum_; }

 private:
  std::shared_ptr<std::vector<Rollout>> rollouts_;
  std::optional<double> kl_sum_;
};

// All functions are collectives.
class EpisodeSampler {
 public:
  // Measures the limit of a completion if grpo.max_new_tokens is 0, and makes it part of the run. The plan must be that of a
  // GrpoConfig. All arguments must outlive the sampler, and the sampler must live until end_run().
  EpisodeSampler(const FinetunePlan& plan, TrainingRun& run, const Reward& reward);
  EpisodeSampler(const EpisodeSampler&) = delete;
  EpisodeSampler& operator=(const EpisodeSampler&) = delete;
  ~EpisodeSampler();

  // Returns this rank's groups for the batches of begin_step(), with their rewards. With grpo.probe_size, groups differ in size.
  // If the reward function fails on any rank, saves a checkpoint that resumes at `position`, and throws Error.
  Episodes sample(std::span<const Batch> prompts, const DataPosition& position);

 private:
  std::vector<Rollout> play_and_score(Model& model, std::span<const Rollout> prompts, std::uint64_t seed) const;
  [[nodiscard]] bool is_kl_due() const;

  const FinetunePlan* plan_;
  const FinetuneConfig* config_;
  const GrpoSection* grpo_;
  TrainingRun* run_;
  const Reward* reward_;
  RolloutOptions options_;
  std::unique_ptr<Environment> environment_;  // null: each episode has one turn
};

}  // namespace rhea
