// The checks that a run makes on its data before the first step, for `rhea validate` and `rhea data inspect`.
#pragma once

#include <rhea/config/recipes/grpo_config.h>
#include <rhea/eval/tasks/task.h>
#include <rhea/finetune/grpo/rewards.h>
#include <rhea/finetune/grpo/rollout_steps.h>
#include <rhea/finetune/stop_tokens.h>
#include <rhea/pretrained/pretrained.h>
#include <rhea/train/build.h>

namespace rhea::cli {

// A reward program accepts any reference, so it is not started.
inline Reward reward_without_program(GrpoSection config) {
  std::erase(config.rewards, "program");
  config.reward_weights.clear();
  return build_reward(config);
}

// Builds the loaders as a run does, so that both report the same errors and warnings. Returns the one for training.
inline std::unique_ptr<DataLoader> check_examples(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                                  int ranks) {
  auto loader = build_dataloader(config, dataset, tokenizer, {.size = ranks, .rank = 0});
  const auto validation = build_validation_loader(config, dataset, tokenizer, {.size = ranks, .rank = 0});
  const auto* finetune = dynamic_cast<const FinetuneConfig*>(&config);
  if (finetune == nullptr) {
    return loader;
  }
  Pretrained base;
  if (const auto eos = tokenizer.eos_id()) {
    base.end_tokens.push_back(*eos);
  }
  learn_answer_end(base, config.dataset, dataset, tokenizer);
  if (const auto* grpo = dynamic_cast<const GrpoConfig*>(&config)) {
    const Reward reward = reward_without_program(grpo->grpo);
    check_references(*loader, reward, tokenizer, base);
    if (validation != nullptr) {
      check_references(*validation, reward, tokenizer, base);
    }
  }
  if (const EvaluatorConfig scoring = finetune->resolved_eval(); scoring.enable && validation != nullptr) {
    const Task task = validation_task(validation->corpora(), validation->options(), tokenizer, scoring, base.end_tokens);
    check_generation_settings(task, scoring);
  }
  return loader;
}

}  // namespace rhea::cli
