#include "rhea/finetune/grpo/run_reward.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/eval/run_data.h"
#include "rhea/finetune/grpo/episodes/episode_outcomes.h"
#include "rhea/finetune/grpo/reward_inputs.h"
#include "rhea/finetune/grpo/reward_metric.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/grpo/rollout_steps.h"
#include "rhea/finetune/selection/reward_floor.h"

#include <algorithm>

namespace rhea {
namespace {

struct GrpoRun {
  std::string model;
  std::filesystem::path folder;
  GrpoSection grpo = {};
  TrainingConfig training = {};
};

std::vector<GrpoRun> find_grpo_runs(const EvalConfig& config, SavedRuns& runs) {
  std::vector<GrpoRun> found;
  for (const std::string& model : config.eval.models) {
    GrpoRun run{.model = model, .folder = run_of_model(model)};
    const auto spec = run.folder.empty() ? nullptr : runs.read(run.folder / kConfigName);
    if (spec != nullptr && finetune_recipe_of(spec->config) == find_finetune_recipe("grpo")) {
      read_saved_config(run.grpo, *spec);
      read_saved_config(run.training, *spec);
      found.push_back(std::move(run));
    }
  }
  return found;
}

Reward with_episodes_of(const GrpoRun& run, Reward reward) {
  RewardSum& sum = *reward.score.target<RewardSum>();
  sum.max_turns = run.grpo.max_turns;
  sum.turn_timeout_seconds = run.grpo.turn_timeout_seconds;
  sum.context = run.training.seq_len;
  return reward;
}

// Returns why the run's reward is not applied unless it is asked for, if there is a reason.
std::string reason_to_ask(const std::filesystem::path& run, const GrpoSection& grpo) {
  if (!grpo.reward_command.empty()) {
    return fmt::format("its reward is the grpo.reward_command in {}", (run / "config.toml").string());
  }
  if (std::filesystem::exists(run / kRecipeSourceName)) {
    return "its own recipe may have had another reward than grpo.rewards";
  }
  return {};
}

// A response would be compared with an empty text.
void require_references(const Task& task) {
  for (std::int64_t i = 0; i < task.size; ++i) {
    if (!task.example(i, kUnlimitedContext).reference.empty()) {
      return;
    }
  }
  fail_usage(
      "these prompts have no reference answers, so only a reward can score them. Set eval.reward_command, or name a GRPO run and "
      "add eval.reward=true (in Python, pass the function as `reward`)");
}

std::optional<Reward> find_run_reward(const EvalConfig& config, const Task& task, std::span<const GrpoRun> runs) {
  const bool applies = !runs.empty() && has_responses(task);
  if (!applies && config.eval.reward == "true") {
    fail_usage("eval.reward=true needs a GRPO run among the models, and a task that generates responses");
  }
  if (!applies || config.eval.reward == "false") {
    return std::nullopt;
  }
  const GrpoRun& run = runs.front();
  const GrpoSection& grpo = run.grpo;
  if (const std::string reason = reason_to_ask(run.folder, grpo); config.eval.reward == "auto" && !reason.empty()) {
    if (grpo.max_turns > 1) {
      fail_usage(
          "{} plays episodes with the grpo.reward_command in {}. To run it, add eval.reward=true; to score first responses "
          "alone, add "
          "eval.reward=false",
          run.model, (run.folder / "config.toml").string());
    }
    log_info("{} is not scored by its reward, because {}. To apply it, add eval.reward=true", run.model, reason);
    return std::nullopt;
  }
  // Another directory may have another script of the same name.
  if (!grpo.reward_command.empty() && !std::filesystem::is_directory(grpo.reward_directory)) {
    fail_usage(
        "the reward program of {} starts in {}, which is not a directory. To run it from here, give its command as "
        "eval.reward_command",
        run.model, grpo.reward_directory);
  }
  Reward reward = with_episodes_of(run, build_reward(grpo));
  try {
    check_references(task, reward, /*warns=*/true);
  } catch (const UsageError& error) {
    if (config.eval.reward == "true") {
      throw;
    }
    log_warning("{} is not scored by its reward: {}", run.model, error.what());
    return std::nullopt;
  }
  if (runs.size() > 1) {
    log_warning("all models are scored by the reward of {}, the first GRPO run", run.model);
  }
  return reward;
}

Reward reward_of_command(const std::string& command, const Task& task, std::span<const GrpoRun> runs) {
  constexpr double kTimeoutSeconds = 3600;
  if (!has_responses(task)) {
    fail_usage("eval.reward_command scores generated responses, but this task is of kind {}", name_of(task.kind));
  }
  GrpoSection grpo;
  grpo.rewards = {"program"};
  grpo.reward_command = command;
  grpo.reward_timeout_seconds = kTimeoutSeconds;
  const auto run = std::ranges::find_if(runs, [](const GrpoRun& each) { return each.grpo.max_turns > 1; });
  if (run == runs.end()) {
    return build_reward(grpo);
  }
  log_info("eval.reward_command plays episodes of up to {} turns, as {} did", run->grpo.max_turns, run->model);
  return with_episodes_of(*run, build_reward(grpo));
}

}  // namespace

std::optional<Reward> build_run_reward(const EvalConfig& config, const Task& task, SavedRuns& runs) {
  const std::vector<GrpoRun> grpo_runs = find_grpo_runs(config, runs);
  if (!config.eval.reward_command.empty()) {
    return reward_of_command(config.eval.reward_command, task, grpo_runs);
  }
  std::optional<Reward> reward = find_run_reward(config, task, grpo_runs);
  if (!reward && task.keeps_prompts) {
    require_references(task);
  }
  return reward;
}

void add_reward_scores(const Reward& reward, const Task& task, const Tokenizer& tokenizer, std::span<Outcome> outcomes,
                       bool is_hosted) {
  const std::vector<double> rewards = reward.score(rollouts_of_outcomes(task, outcomes, tokenizer, is_hosted));
  const bool has_references = std::ranges::any_of(outcomes, [](const Outcome& outcome) { return !outcome.reference.empty(); });
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    set_reward(outcomes[i], rewards.at(i), has_references);
  }
  fill_null_rewards(outcomes);
}

std::vector<Outcome> play_run_episodes(const Reward& reward, const Task& task, const Tokenizer& tokenizer, Model& model,
                                       const RunTaskOptions& options) {
  if (task.origin == nullptr || !options.json_schema.empty() || options.teacher != nullptr || task.constrain) {
    fail_usage("episodes are played on a dataset's own prompts, without templates, a schema, a constraint or a teacher");
  }
  const auto environment = find_environment(reward, task.origin->dataset, tokenizer, task.end_tokens);
  std::vector<Outcome> outcomes = play_task(model, tokenizer, task, reward, *environment, options).outcomes;
  fill_null_rewards(outcomes);
  return outcomes;
}

}  // namespace rhea
