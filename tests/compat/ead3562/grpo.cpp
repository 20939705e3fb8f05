// Reinforcement learning with verifiable rewards (GRPO): samples a group of completions per prompt, and moves the model towards
// those that score above their group's mean.
//
//   rhea grpo model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=sums.jsonl grpo.rewards=number
//
// Setup, checkpoints and results are those of finetune.cpp.

#include <rhea/finetune/grpo/policy_gradients.h>
#include <rhea/finetune/grpo/reward_metric.h>
#include <rhea/finetune/grpo/rollout_steps.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void grpo(const GrpoConfig& config) {
  install_stop_signals();
  // For your own: reward_from([](const Rollout& rollout) { return rollout.response == rollout.reference ? 1.0 : 0.0; })
  const Reward reward = build_reward(config.grpo);

  const World world(world_options(config));
  const Mesh mesh = build_mesh(world, config.parallelism);
  const BatchDimInfo batch_dim = batch_dim_info(mesh);
  RunFolder folder(config, world);
  Pretrained base = open_base_model(config, folder);
  const auto tokenizer = build_tokenizer(config.tokenizer, base.tokenizer);

  // Each sequence of the loader is one prompt, followed by its reference answer if it has one.
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const Provenance plan = plan_finetune(config, folder, base, dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, batch_dim);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim);
  check_references(*loader, reward, *tokenizer, base);
  const bool has_references = validation && check_references(*validation, reward, *tokenizer, base);

  const auto model = build_model(base, config.training.seq_len);
  require_embeddings(dataset, *tokenizer, *model);
  auto [precision, layout] = prepare_model(*model, config, world, mesh, base, plan);
  const auto reference = load_reference_model(config.grpo, base, plan, *model);  // null without a KL penalty
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  Progress progress;
  const Budget budget = build_budget(config.training);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get(), fingerprint(*model)};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});
  run.checkpointer.add_file(kProvenanceName, provenance_json(plan));
  const RolloutOptions sampling = rollout_options(config.grpo, base, run);
  RolloutLog rollout_log(config.grpo, run);

  // The evaluator scores held-out data, and keeps the best weights in best/.
  const FinetuneParts parts{world, layout, *tokenizer, state, run.validation, run.checkpointer, run.log};
  const RecipeMetric metric = reward_metric(config.eval, reward, has_references, run);
  HeldOutEvaluator evaluator = build_held_out_evaluator(config, base, parts, metric);
  run.validation = nullptr;  // prompts have no loss, so only the evaluator keeps them, and validates by reward
  evaluator.resume();
  progress.stopped_early = evaluator.is_out_of_patience();

  while (should_continue_training(progress, budget)) {
    const DataPosition position = loader->position();
    const auto prompts = begin_step(run, schedule);
    if (!prompts) {
      break;  // the epochs are over
    }
    std::vector<Rollout> rollouts = sample_rollouts(run, *prompts, sampling);
    score_rollouts(run, rollouts, reward, position);  // saves and throws if the reward function fails
    compute_advantages(rollouts, config.grpo.scale_rewards);

    const StepLosses losses = compute_policy_gradients(*model, reference.get(), rollouts, config, layout, precision);
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    StepTotals totals = compute_global_losses(losses, norm, run.clock.seconds(), layout);
    rollout_log.add(rollouts, totals);

    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update update = run_optimizer_step(*optimizer, lr, precision, guard.get(), totals, progress);

    end_step(run, losses, totals, update, lr);  // log, checkpoint
    evaluator.validate_if_due();
    evaluator.evaluate_if_due();
    progress.stopped_early = evaluator.is_out_of_patience();
  }
  run.checkpointer.finish(state, /*run_is_complete=*/!progress.stopped);  // before validation, which may take long
  evaluator.validate_last_step();
  end_run(run);
  evaluator.evaluate_last_step();
  evaluator.restore_best();  // with eval.keep_best or eval.patience
  write_results(config, base, parts, evaluator);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    GrpoConfig config;
    if (parse_config(config, {"grpo", "train a model on rewards for its own completions (GRPO)"}, argc, argv)) {
      check(config);
      grpo(config);
    }
  });
}
