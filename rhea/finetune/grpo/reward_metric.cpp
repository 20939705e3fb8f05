#include "rhea/finetune/grpo/reward_metric.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/grpo/episodes/episode_outcomes.h"
#include "rhea/finetune/grpo/episodes/sampling_steps.h"
#include "rhea/finetune/grpo/reward_control.h"
#include "rhea/finetune/grpo/reward_inputs.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/grpo/rollout_steps.h"
#include "rhea/finetune/selection/reward_floor.h"
#include "rhea/parallel/lockstep.h"

#include <ATen/ops/zeros.h>
#include <array>

namespace rhea {
namespace {

// Each rank scores its share of the outcomes.
void add_rewards(const Task& task, std::span<Outcome> outcomes, RunContext& run, const Reward& reward, bool has_references) {
  ProcessGroup& ranks = *run.layout.ranks;
  std::vector<Rollout> own;
  for (std::int64_t i = ranks.rank(); i < std::ssize(outcomes); i += ranks.size()) {
    own.push_back(rollout_of(task, i, outcomes[i], run.tokenizer, run.config.training.seq_len));
  }
  stop_on_problem(run, problem_of([&] { score_batch(reward, own); }), run.state.loader.position());
  at::Tensor rewards = at::zeros({std::ssize(outcomes)}, at::kDouble);
  for (const Rollout& rollout : own) {
    rewards[rollout.group] = rollout.reward;
  }
  ranks.all_reduce(rewards, ReduceOp::kSum);
  for (std::int64_t i = 0; i < std::ssize(outcomes); ++i) {
    set_reward(outcomes[i], rewards[i].item<double>(), has_references);
  }
}

std::vector<Outcome> play_held_out(Model& model, const Scoring& scoring, RunContext& run, const Reward& reward) {
  const Task& task = scoring.task;
  const auto environment = find_environment(reward, run.config.dataset, scoring.tokenizer, task.end_tokens);
  ProcessGroup& ranks = scoring.ranks;
  const PlayOptions share{.first = ranks.rank(), .stride = ranks.size()};
  std::vector<Outcome> own;
  const auto play = [&] {
    own = play_task(model, scoring.tokenizer, task, reward, *environment, scoring.options, share).outcomes;
  };
  std::string problem;
  run_in_lockstep(std::array{&model}, [&] { problem = problem_of(play); });
  stop_on_problem(run, problem, run.state.loader.position());
  return gather_played(own, task, ranks);
}

std::optional<std::vector<Outcome>> score_held_out(Model& model, const Scoring& scoring, RunContext& run, const Reward& reward,
                                                   bool has_references) {
  if (plays_episodes(reward)) {
    return play_held_out(model, scoring, run, reward);
  }
  auto outcomes = scoring.run(model);
  if (outcomes) {
    add_rewards(scoring.task, *outcomes, run, reward, has_references);
  }
  return outcomes;
}

// A named type, by which reward_of() recognizes the metric.
struct HeldOutReward {
  RunContext* run;
  const Reward* reward;
  bool has_references;

  std::optional<std::vector<Outcome>> operator()(Model& model, const Scoring& scoring) const {
    auto outcomes = score_held_out(model, scoring, *run, *reward, has_references);
    if (outcomes) {
      stop_on_problem(*run, problem_of([&] { fill_null_rewards(*outcomes); }), run->state.loader.position());
    }
    return outcomes;
  }
};

}  // namespace

Rollout rollout_of(const Task& task, std::int64_t i, const Outcome& outcome, const Tokenizer& tokenizer, std::int64_t context) {
  Example example = task.example(i, context);
  Rollout rollout{.group = i,
                  .prompt_tokens = std::move(example.prompt),
                  .prompt = outcome.question,
                  .reference = outcome.reference,
                  .tokens = outcome.generated,
                  .is_truncated = outcome.is_cut_off,
                  .record = {.document = example.index, .columns = std::move(example.columns)},
                  .format = task.format,
                  .tools = example.tools ? example.tools() : jinja::Value()};
  decode_completion(rollout, tokenizer, task.end_tokens);
  if (task.constrain) {  // a label, even where the prompt opens a thought
    rollout.response = response_text(tokenizer, rollout.tokens, task.end_tokens);
  }
  show_lines_as_json(table_of_lines(task).get(), rollout);
  return rollout;
}

void set_reward(Outcome& outcome, double reward, bool has_references) {
  if (!has_references) {
    std::erase_if(outcome.scores, [](const auto& score) { return score.first != kUnscored; });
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
  check_reward_evaluation(config, has_references && !plays_episodes(reward));
  RecipeMetric metric{.name = "reward",
                      .higher_is_better = true,
                      .keys = {"grpo.rewards", "grpo.reward_weights", "grpo.regex", "grpo.reward_command", "grpo.max_new_tokens"},
                      .keeps_prompts = true};
  if (plays_episodes(reward)) {
    metric.keys.emplace_back("grpo.max_turns");
  }
  metric.score = HeldOutReward{.run = &run, .reward = &reward, .has_references = has_references};
  return metric;
}

const Reward* reward_of(const RecipeMetric& metric) {
  const auto* held_out = metric.score.target<HeldOutReward>();
  return held_out != nullptr ? held_out->reward : nullptr;
}

}  // namespace rhea
