#include "rhea/finetune/grpo/reward_metric.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/grpo/rollout_steps.h"

#include <ATen/ops/zeros.h>

namespace rhea {
namespace {

// Each rank scores its share of the outcomes.
at::Tensor rewards_of(const Task& task, std::span<const Outcome> outcomes, RunContext& run, const Reward& reward) {
  ProcessGroup& ranks = *run.layout.ranks;
  std::vector<Rollout> own;
  for (std::int64_t i = ranks.rank(); i < std::ssize(outcomes); i += ranks.size()) {
    own.push_back(rollout_of(task, i, outcomes[i], run.tokenizer, run.config.training.seq_len));
  }
  score_rollouts(run, own, reward, run.state.loader.position());
  at::Tensor rewards = at::zeros({std::ssize(outcomes)}, at::kDouble);
  for (const Rollout& rollout : own) {
    rewards[rollout.group] = rollout.reward;
  }
  ranks.all_reduce(rewards, ReduceOp::kSum);
  return rewards;
}

void add_rewards(std::span<Outcome> outcomes, const at::Tensor& rewards, bool has_references) {
  for (std::int64_t i = 0; i < std::ssize(outcomes); ++i) {
    set_reward(outcomes[i], rewards[i].item<double>(), has_references);
  }
}

}  // namespace

Rollout rollout_of(const Task& task, std::int64_t i, const Outcome& outcome, const Tokenizer& tokenizer, std::int64_t context) {
  Example example = task.example(i, context);
  Rollout rollout{.group = i,
                  .prompt_tokens = std::move(example.prompt),
                  .prompt = outcome.question,
                  .reference = outcome.reference,
                  .tokens = outcome.generated,
                  .is_truncated = outcome.is_cut_off,
                  .record = {.document = example.index, .columns = std::move(example.columns)}};
  decode_completion(rollout, tokenizer, task.end_tokens);
  if (task.constrain) {  // a label, even where the prompt opens a thought
    rollout.response = response_text(tokenizer, rollout.tokens, task.end_tokens);
  }
  rollout.response = scored_response(task, rollout.response, rollout.is_truncated);
  return rollout;
}

void set_reward(Outcome& outcome, double reward, bool has_references) {
  if (!has_references) {
    outcome.scores.clear();
    outcome.tokens = 0;
  }
  outcome.scores["reward"] = reward;
}

void check_reward_evaluation(const EvaluatorConfig& config, bool has_references) {
  if (!has_references && (config.kind == "labels" || (config.metric != "auto" && config.metric != "reward"))) {
    fail_usage("eval.{} needs reference answers, and the held-out prompts have none",
               config.kind == "labels" ? "kind=labels" : "metric=" + config.metric);
  }
}

RecipeMetric reward_metric(const EvaluatorConfig& config, const Reward& reward, bool has_references, RunContext& run) {
  check_reward_evaluation(config, has_references);
  RecipeMetric metric{.name = "reward",
                      .higher_is_better = true,
                      .keys = {"grpo.rewards", "grpo.reward_weights", "grpo.regex", "grpo.reward_command", "grpo.max_new_tokens"},
                      .keeps_prompts = true};
  metric.score = [&run, &reward, has_references](Model& model, const Scoring& scoring) {
    auto outcomes = scoring.run(model);
    if (outcomes) {
      add_rewards(*outcomes, rewards_of(scoring.task, *outcomes, run, reward), has_references);
    }
    return outcomes;
  };
  return metric;
}

}  // namespace rhea
