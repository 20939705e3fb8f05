#include "cli/torch/duration.h"

#include <rhea/config/recipes/grpo_config.h>
#include <rhea/models/prefix_tree.h>
#include <rhea/train/memory/memory_check.h>
#include <rhea/train/microbatch.h>
#include <rhea/train/objectives/replay.h>
#include <rhea/train/plan/plan.h>
#include <rhea/train/plan/step_time.h>
#include <rhea/train/validate.h>

namespace rhea::cli {
namespace {

// Reading and unpacking a matrix takes as long as multiplying it with this many tokens.
constexpr double kTokensPerRead = 24;

// Of one rank in a mean step.
struct StepSize {
  double microbatches = 0;
  double rows = 0;
  double tokens = 0;  // that are computed
  double targets = 0;
};

std::int64_t computed_tokens(const Batch& batch) {
  const Microbatch microbatch = to_microbatch(batch, at::kCPU);
  const ModelInputs& inputs = microbatch.inputs;
  const std::size_t nodes =
      inputs.share_prefixes ? build_prefix_tree(inputs.tokens, inputs.document_starts, microbatch.labels.ge(0)).tokens.size() : 0;
  return nodes > 0 ? static_cast<std::int64_t>(nodes) : microbatch.num_computed();
}

StepSize mean_of_first_steps(DataLoader& loader) {
  constexpr int kMostSteps = 16;
  loader.rewind();
  StepSize sum;
  double steps = 0;
  for (auto batches = loader.next_step(); batches && steps < kMostSteps; batches = loader.next_step()) {
    for (const Batch& batch : *batches) {
      sum.microbatches += 1;
      sum.rows += static_cast<double>(batch.rows);
      sum.tokens += static_cast<double>(computed_tokens(batch));
      sum.targets += static_cast<double>(batch.valid_labels);
    }
    ++steps;
  }
  steps = std::max(steps, 1.0);
  return {.microbatches = sum.microbatches / steps,
          .rows = sum.rows / steps,
          .tokens = sum.tokens / steps,
          .targets = sum.targets / steps};
}

// Only the targets pass through the head.
double training_flops(const Model& model, const StepSize& step) {
  const ModelShape& shape = model.shape();
  const double head = (model.output_weight().is_trained() ? 6 : 4) * static_cast<double>(shape.vocab_size * shape.dim);
  const auto of_token = static_cast<double>(model.causal_flops_per_token(std::llround(step.tokens / std::max(step.rows, 1.0))));
  return ((of_token - head) * step.tokens) + (head * step.targets) + (of_token * kTokensPerRead * step.microbatches);
}

double forward_flops(const Model& model, const StepSize& step) {
  return training_flops(model, step) / (model.output_weight().is_trained() ? 3 : 2);
}

// Every completion counts with its longest length. A group shares its prompt.
double grpo_flops(const GrpoSection& grpo, std::int64_t seq_len, const Model& model, const StepSize& prompts) {
  const auto length = static_cast<double>(grpo.longest_completion(seq_len));
  const double completions = prompts.rows * static_cast<double>(grpo.group_size);
  const double sampled = completions * length;
  StepSize step{.microbatches = prompts.rows, .rows = completions, .tokens = prompts.tokens + sampled, .targets = sampled};
  const double training = training_flops(model, step) + (grpo.beta > 0 ? forward_flops(model, step) : 0);
  step.microbatches = length * std::ceil(completions / static_cast<double>(grpo.rollout_batch_size));
  return training + forward_flops(model, step);
}

double step_flops(const FinetuneConfig& config, const FinetuneModels& models, const StepSize& step) {
  if (const GrpoSection* grpo = config.rollouts()) {
    return grpo_flops(*grpo, config.training.seq_len, *models.trained, step);
  }
  const bool has_reference = config.unsharded_models().reference != UnshardedModels::Reference::kNone;
  const Model* frozen = has_reference ? models.trained : models.teacher;
  return training_flops(*models.trained, step) + (frozen != nullptr ? forward_flops(*frozen, step) : 0);
}

double replay_flops(const ReplayPlan* replay, const Model& model, std::int64_t steps) {
  if (replay == nullptr || replay->batches.empty()) {
    return 0;
  }
  const Batch& batch = replay->batches.front();
  const StepSize step{.microbatches = 1,
                      .rows = 1,
                      .tokens = static_cast<double>(computed_tokens(batch)),
                      .targets = static_cast<double>(batch.valid_labels)};
  return (static_cast<double>(steps) / static_cast<double>(replay->period) * training_flops(model, step)) +
         (static_cast<double>(replay->batches.size()) * forward_flops(model, step));
}

double scoring_flops(const FinetuneConfig& config, const Model& model, DataLoader* validation) {
  constexpr double kEvaluationPasses = 4;  // the model and its base each score and generate
  if (validation == nullptr) {
    return 0;
  }
  const auto steps = static_cast<double>(validation_steps(*validation, config.validation.steps));
  const double passes = 1 + (config.eval.enable ? kEvaluationPasses : 0);
  return passes * steps * forward_flops(model, mean_of_first_steps(*validation));
}

// The model and its base both answer the general questions and a few prompts of the data.
double answering_flops(const FinetuneConfig& config, const Model& model) {
  constexpr StepSize kGeneralQuestions = {.microbatches = 16, .rows = 40, .tokens = 1200, .targets = 300};
  const double questions = config.eval.enable && config.eval.general_questions ? forward_flops(model, kGeneralQuestions) : 0;
  const auto rows = static_cast<double>(config.result.answers);
  const double length = rows > 0 ? static_cast<double>(config.result.answer_tokens) / 2 : 0;
  const StepSize answers{.microbatches = length, .rows = rows, .tokens = rows * length, .targets = rows * length};
  return 2 * (questions + forward_flops(model, answers));
}

}  // namespace

double estimate_finetune_seconds(const FinetuneConfig& config, const FinetuneModels& models, const DataLoaders& loaders,
                                 const RunPlace& place, std::int64_t steps) {
  const double training = static_cast<double>(steps) * step_flops(config, models, mean_of_first_steps(loaders.training()));
  const double flops = training + replay_flops(models.replay, *models.trained, steps) +
                       scoring_flops(config, *models.trained, loaders.validation()) + answering_flops(config, *models.trained);
  const auto sharing_ranks = static_cast<double>(config.parallelism.model_parallel_size());
  return flops / sharing_ranks / estimate_training_flops(*models.trained, place.device);
}

}  // namespace rhea::cli
