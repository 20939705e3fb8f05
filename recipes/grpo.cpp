// Reinforcement learning with verifiable rewards (GRPO): samples a group of completions per prompt, and moves the model towards
// those that score above their group's mean.
//
//   rhea grpo model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=sums.jsonl grpo.rewards=number
//
// Setup, checkpoints and results are those of finetune.cpp.

#include <rhea/finetune/grpo/episodes.h>
#include <rhea/finetune/grpo/policy_gradients.h>
#include <rhea/finetune/grpo/reward_metric.h>
#include <rhea/finetune/grpo/rollout_steps.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void grpo(const GrpoConfig& config) {
  const World world = build_world(config);
  // For your own: reward_from([](const Rollout& rollout) { return rollout.response == rollout.reference ? 1.0 : 0.0; })
  const Reward reward = build_reward(config.grpo);

  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);  // a sequence is one prompt, followed by its reference answer if it has one
  const bool has_references = check_references(plan, loaders, reward);
  TrainableModel model = build_model(plan);
  const auto reference = load_reference_model(config.grpo, plan.base(), plan.provenance(), *model);  // null without a KL penalty
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  EpisodeSampler sampler(plan, run, reward);  // an episode is one completion, or a chat with grpo.reward_command
  RolloutLog rollout_log(config.grpo, run);
  HeldOutEvaluator evaluator = build_evaluator(plan, run, reward_metric(config.eval, reward, has_references, run));

  while (should_continue_training(run)) {
    const DataPosition position = loaders.training().position();
    const auto prompts = begin_step(run, run.schedule());
    if (!prompts) {
      break;  // the epochs are over
    }
    const Episodes episodes = sampler.sample(*prompts, position);  // with rewards; saves and throws if the reward function fails
    compute_advantages(episodes.rollouts(), config.grpo.scale_rewards);

    const StepLosses losses =
        compute_policy_gradients(*model, reference.get(), episodes, config, model.layout(), model.precision());
    StepTotals totals = compute_global_losses(run, losses);
    rollout_log.add(episodes, totals);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);

    end_step(run, losses, totals, update, lr);  // log, checkpoint
    evaluator.validate_if_due();
    evaluate_if_due(run, evaluator);
  }
  end_run(run, evaluator);
  write_results(plan, evaluator);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    GrpoConfig config;
    if (parse_config_for_data(config, {"grpo", "train a model on rewards for its own completions (GRPO)"}, argc, argv)) {
      check(config);
      grpo(config);
    }
  });
}
