#include "rhea/finetune/grpo/policy_gradients.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/data/loader/batch.h"
#include "rhea/finetune/frozen_model.h"
#include "rhea/finetune/grpo/episodes.h"
#include "rhea/finetune/grpo/rollouts.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/pretrained/provenance.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/full.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

using RolloutPart = std::vector<const Rollout*>;

// The last token of a completion is only a label.
std::int64_t positions_of(const Rollout& rollout) {
  return std::ssize(rollout.prompt_tokens) + std::ssize(rollout.tokens) - 1;
}

// Returns what the rollout adds to the divisor of the step's loss.
std::int64_t items_of(const Rollout& rollout, const GrpoConfig& config) {
  if (config.grpo.loss == "dapo") {
    return sampled_tokens(rollout);
  }
  return config.grpo.loss == "grpo" ? 1 : config.grpo.longest_completion(config.training.seq_len);
}

// An environment may begin the episodes of one group differently.
bool has_same_prompt(const Rollout& a, const Rollout& b) {
  return a.group == b.group && a.prompt_tokens == b.prompt_tokens;
}

// Returns whether the layers compute the part within `budget` tokens.
bool fits_budget(const RolloutPart& part, std::int64_t budget, bool shares_prompts, bool computes_padding) {
  constexpr std::int64_t kMostSharing = 8;  // the final hidden states exist for each row, shared or not
  std::int64_t width = 0, shared = 0;
  for (std::size_t i = 0; i < part.size(); ++i) {
    const Rollout& rollout = *part[i];
    width = std::max(width, positions_of(rollout));
    const bool follows_same_prompt = i > 0 && has_same_prompt(rollout, *part[i - 1]);
    shared += follows_same_prompt ? std::ssize(rollout.tokens) - 1 : positions_of(rollout);
  }
  if (computes_padding) {  // the longest padding, of which all others are prefixes
    const auto positions = [](const Rollout* each) { return positions_of(*each); };
    shared += width - positions(std::ranges::min(part, {}, positions));
  }
  const std::int64_t padded = width * std::ssize(part);
  return shares_prompts ? shared <= budget && padded <= kMostSharing * budget : padded <= budget;
}

// Returns at least one part, which may be empty.
std::vector<RolloutPart> split_rollouts(std::span<const Rollout> batch, const GrpoConfig& config, const Model& model) {
  const bool shares_prompts = config.training.share_prefixes && model.supports_positions() && !model.shape().is_recurrent &&
                              (model.device().is_cuda() || model.compute_dtype() != at::kHalf);
  const bool computes_padding = model.device().is_cuda() && config.grpo.temperature != 1;  // see logprobs_at()
  std::vector<RolloutPart> parts(1);
  for (std::size_t i = 0; i < batch.size(); ++i) {
    if (batch[i].advantage == 0 && config.grpo.beta == 0) {
      continue;
    }
    const Rollout* rollout = &batch[i];
    parts.back().push_back(rollout);
    if (parts.back().size() > 1 && !fits_budget(parts.back(), config.training.local_batch_size * config.training.seq_len,
                                                shares_prompts, computes_padding)) {
      parts.back().pop_back();
      parts.push_back({rollout});
    }
  }
  return parts;
}

// On a CPU each padding token is a document of its own, so that prefix sharing computes all of them once. A GPU's attention needs
// memory for each document, so there the padding of a sequence is one.
Microbatch pack_rollouts(const RolloutPart& part, const GrpoConfig& config, at::Device device) {
  std::int64_t width = 1;
  for (const Rollout* each : part) {
    width = std::max(width, positions_of(*each));
  }
  const std::int64_t rows = std::max<std::int64_t>(1, std::ssize(part));  // FSDP runs the model on all ranks
  const at::Tensor tokens = at::zeros({rows, width}, at::kLong), labels = at::full({rows, width}, kIgnoredLabel, at::kLong);
  const at::Tensor starts = at::arange(width, at::kInt).repeat({rows, 1});
  Microbatch microbatch;
  for (std::int64_t row = 0; row < std::ssize(part); ++row) {
    const Rollout* rollout = part[row];
    const auto &prompt = rollout->prompt_tokens, &completion = rollout->tokens;
    std::int64_t* after_prompt = std::ranges::copy(prompt, tokens[row].mutable_data_ptr<std::int64_t>()).out;
    std::copy(completion.begin(), completion.end() - 1, after_prompt);
    std::int64_t* targets = labels[row].mutable_data_ptr<std::int64_t>() + prompt.size() - 1;
    for (std::size_t i = 0; i < completion.size(); ++i) {
      targets[i] = rollout->is_sampled.at(i) ? completion[i] : kIgnoredLabel;
    }
    if (device.is_cuda()) {
      starts[row].fill_(positions_of(*rollout));
    }
    std::fill_n(starts[row].mutable_data_ptr<std::int32_t>(), positions_of(*rollout), 0);
    microbatch.valid_labels += items_of(*rollout, config);
  }
  microbatch.inputs = {.tokens = ops::to_device(tokens, device),
                       .document_starts = ops::to_device(starts, device),
                       .share_prefixes = config.training.share_prefixes};
  microbatch.labels = ops::to_device(labels, device);
  return microbatch;
}

at::Tensor logprobs_at(double temperature, Model& model, const Microbatch& batch) {
  if (temperature == 1) {
    return model.token_logprobs(batch.inputs, batch.labels);
  }
  auto [hidden, head] = model.forward(batch.inputs);
  head.logit_softcap /= temperature;  // c tanh(z / c) / T = (c / T) tanh((z / T) / (c / T))
  return ops::token_logprobs(hidden.flatten(0, 1) / temperature, head, batch.labels.flatten()).view(batch.labels.sizes());
}

ObjectiveSums policy_loss(Model& model, Model* reference, const Microbatch& batch, const RolloutPart& part,
                          const GrpoSection& config) {
  at::Tensor advantages = at::zeros({batch.labels.size(0), 1});
  std::ranges::transform(part, advantages.mutable_data_ptr<float>(),
                         [](const Rollout* each) { return static_cast<float>(each->advantage); });
  advantages = ops::to_device(advantages, model.device());
  const at::Tensor is_completion = batch.labels.ne(kIgnoredLabel).to(at::kFloat);
  at::Tensor weights = is_completion;
  if (config.loss == "grpo") {
    weights = is_completion / is_completion.sum(1, /*keepdim=*/true).clamp_min(1);
  }
  at::Tensor reference_logprobs;
  if (reference != nullptr) {
    const c10::NoGradGuard no_grad;
    reference_logprobs = logprobs_at(config.temperature, *reference, batch);
  }
  const at::Tensor logprobs = logprobs_at(config.temperature, model, batch);
  const at::Tensor weighted_ratio = (logprobs - logprobs.detach()).exp() * weights;
  const at::Tensor loss = -(weighted_ratio * advantages).sum();
  if (reference == nullptr) {
    return {.loss = loss};
  }
  const at::Tensor difference = reference_logprobs - logprobs;
  const at::Tensor token_kl = difference.expm1() - difference;
  const at::Tensor penalty = (weighted_ratio * token_kl).sum();
  return {.loss = loss + config.beta * penalty, .metrics = {(token_kl.detach() * is_completion).sum()}};
}

// The KL metric is divided by the loss's items, which only dapo counts in completion tokens.
void rescale_metrics_per_token(StepLosses& losses, std::span<const Rollout> batch, const Layout& layout) {
  std::int64_t tokens = 0;
  for (const Rollout& rollout : batch) {
    tokens += sampled_tokens(rollout);
  }
  tokens = all_reduce(*layout.ranks, layout.reports_loss() ? tokens : 0, ReduceOp::kSum);
  losses.metrics.front().second *= static_cast<double>(losses.global_valid_labels) / static_cast<double>(tokens);
}

void require_same_rollouts(std::span<const Rollout> episodes, ProcessGroup& tensor) {
  Xxh64 hash;
  for (const Rollout& rollout : episodes) {
    hash.update(rollout.tokens.data(), std::span(rollout.tokens).size_bytes());
    hash.update(&rollout.advantage, sizeof(rollout.advantage));
  }
  const std::string own = std::to_string(hash.digest());
  if (std::ranges::count(all_gather(tensor, own), own) != tensor.size()) {
    fail("the ranks of a tensor-parallel group have different completions or advantages. EpisodeSampler gives them the same");
  }
}

}  // namespace

std::unique_ptr<Model> load_reference_model(const GrpoSection& config, const Pretrained& base, const Provenance& plan,
                                            const Model& policy) {
  if (config.beta == 0) {
    return nullptr;
  }
  return load_sharded_reference(base, policy, plan.trained_tokens);
}

StepLosses compute_policy_gradients(Model& model, Model* reference, const Episodes& episodes, const GrpoConfig& config,
                                    const Layout& layout, MixedPrecision& precision) {
  const std::span<const Rollout> rollouts = episodes.rollouts();
  if (layout.tensor != nullptr) {
    require_same_rollouts(rollouts, *layout.tensor);
  }
  std::vector<RolloutPart> parts = split_rollouts(rollouts, config, model);
  parts.resize(all_reduce(*layout.ranks, static_cast<std::int64_t>(parts.size()), ReduceOp::kMax));
  std::int64_t skipped_items = 0, tokens = 0;
  for (const Rollout& rollout : rollouts) {
    skipped_items += items_of(rollout, config);
    tokens += positions_of(rollout) + 1;
  }
  std::vector<Microbatch> microbatches;
  for (const RolloutPart& part : parts) {
    skipped_items -= microbatches.emplace_back(pack_rollouts(part, config, model.device())).valid_labels;
  }
  microbatches.front().valid_labels += skipped_items;

  Objective objective;
  objective.metric_names.resize(reference != nullptr ? 1 : 0, "kl");
  objective.evaluate = [&](Model& policy, const Microbatch& batch) {
    policy.skip_auxiliary_loss();
    return policy_loss(policy, reference, batch, parts[&batch - microbatches.data()], config.grpo);
  };
  StepLosses losses = compute_gradients(model, microbatches, layout, precision, objective);
  if (reference != nullptr) {
    rescale_metrics_per_token(losses, rollouts, layout);
  }
  losses.tokens = losses.computed_tokens = layout.reports_loss() ? tokens : 0;
  losses.activation_bytes = 0;  // of a microbatch that may be far from full
  return losses;
}

}  // namespace rhea
