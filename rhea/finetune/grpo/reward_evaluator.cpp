#include "rhea/finetune/grpo/reward_evaluator.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/rollout_steps.h"

#include <ATen/ops/zeros.h>

namespace rhea {
namespace {

// Each rank scores its share of the outcomes.
at::Tensor rewards_of(const Task& task, std::span<const Outcome> outcomes, RunContext& run, const Reward& reward) {
  ProcessGroup& ranks = *run.layout.ranks;
  std::vector<Rollout> own;
  for (std::int64_t i = ranks.rank(); i < std::ssize(outcomes); i += ranks.size()) {
    const Outcome& outcome = outcomes[i];
    own.push_back({.group = i,
                   .prompt_tokens = task.example(i, run.config.training.seq_len).prompt,
                   .prompt = outcome.question,
                   .reference = outcome.reference,
                   .tokens = outcome.generated,
                   .is_truncated = outcome.is_cut_off});
    decode_completion(own.back(), run.tokenizer, task.end_tokens);
  }
  score_rollouts(run, own, reward, run.state.loader.position());
  at::Tensor rewards = at::zeros({std::ssize(outcomes)}, at::kDouble);
  for (const Rollout& rollout : own) {
    rewards[rollout.group] = rollout.reward;
  }
  ranks.all_reduce(rewards, ReduceOp::kSum);
  return rewards;
}

}  // namespace

std::shared_ptr<Evaluator> build_reward_evaluator(GrpoConfig config, const Pretrained& base, RunContext& run,
                                                  const Reward& reward, bool has_references) {
  EvaluatorConfig& eval = config.eval;
  if (!has_references && (eval.kind == "labels" || (eval.metric != "auto" && eval.metric != "reward"))) {
    fail_usage("eval.{} needs reference answers, and the held-out prompts have none",
               eval.kind == "labels" ? "kind=labels" : "metric=" + eval.metric);
  }
  eval.kind = eval.kind == "auto" ? "generation" : eval.kind;
  eval.max_new_tokens = eval.max_new_tokens > 0 ? eval.max_new_tokens : config.grpo.max_new_tokens;
  const auto add_rewards = [&run, &reward, has_references](const Task& task, std::span<Outcome> outcomes) {
    const at::Tensor rewards = rewards_of(task, outcomes, run, reward);
    for (std::int64_t i = 0; i < std::ssize(outcomes); ++i) {
      if (!has_references) {
        outcomes[i].scores.clear();
        outcomes[i].tokens = 0;
      }
      outcomes[i].scores["reward"] = rewards[i].item<double>();
    }
  };
  return build_evaluator(config, base, run, {.add_rewards = add_rewards});
}

}  // namespace rhea
