#include "rhea/config/finetune_config.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/frozen_model.h"
#include "rhea/train/answers.h"
#include "rhea/train/grpo/rollout_steps.h"

#include "rhea/data/loader/data_loader.h"

#include <ATen/ops/scalar_tensor.h>

namespace rhea {

void settle_learning_rate(KeyTable& keys) {
  keys.resolve_defaults();
}

void settle_precision(KeyTable& keys) {
  keys.resolve_defaults();
}

std::string question_of(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt) {
  return last_user_message(tokenizer, prompt);
}

std::unique_ptr<Model> load_untuned(const Pretrained& base, const Model& tuned) {
  return load_frozen_model(base, tuned);
}

Objective held_out_reward(RunContext& run, const RolloutOptions& options, const Reward& reward) {
  RolloutOptions greedy = options;
  greedy.group_size = 1;
  greedy.temperature = 0;
  const auto count_prompts = [](const Microbatch& batch) {
    return batch.labels.ne(kIgnoredLabel).any(1).sum().item<std::int64_t>();
  };
  const auto evaluate = [&run, &reward, greedy](Model& model, const Microbatch& batch) {
    gather_weights(run.layout);
    const std::vector<Rollout> prompts = read_prompts(batch, /*first_group=*/0, run.tokenizer, greedy.end_tokens);
    std::vector<Rollout> rollouts = complete_prompts(model, run.tokenizer, prompts, greedy, /*seed=*/0);
    score_rollouts(run, rollouts, reward, run.state.loader.position());
    double sum = 0;
    for (const Rollout& rollout : rollouts) {
      sum += rollout.reward;
    }
    return ObjectiveSums{.loss = at::scalar_tensor(-sum), .metrics = {at::scalar_tensor(sum)}};
  };
  return {.metric_names = {"reward"}, .normalizer = count_prompts, .evaluate = evaluate};
}

}  // namespace rhea
