// c and r are the summed log-probs of the chosen and the rejected response, minus the reference's in sigmoid and ipo. c' and r'
// are their means per token. A response includes its end-of-turn token and a newline after it. The loss of a pair is:
//
//   sigmoid   -log sigmoid(beta (c - r))                 TRL's DPOTrainer
//   sigmoid_sft   the same, plus the cross entropy of the chosen response: loss_type=["sigmoid", "sft"]
//   ipo       (c' - r' - 1 / (2 beta))^2                 the same with loss_type="ipo"
//   simpo     -log sigmoid(beta (c' - r') - gamma)       CPOTrainer with loss_type="simpo" and cpo_alpha=0
//   orpo      NLL - beta log sigmoid(o(c') - o(r'))      ORPOTrainer; o(x) = x - log(1 - exp(x))
//
// NLL is the cross entropy of the prompt and the chosen response. In evaluation, ties count half toward reward_accuracy, and
// reward_margin has no beta. accuracy and accuracy_norm tell whether the chosen response is likelier, in all and per token.
#include "rhea/finetune/dpo/preference_objective.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/scores/statistics.h"
#include "rhea/finetune/dpo/pair_batch.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/log_sigmoid.h>
#include <ATen/ops/tensor.h>

#include <algorithm>

namespace rhea {
namespace {

using Sequences = std::span<const PackedSequence>;

// Each is [pairs, 2]: chosen, rejected.
struct PairScores {
  at::Tensor logprobs;  // summed over the response; minus the reference's, if the loss has one
  at::Tensor lengths;   // of the responses
};

struct PairLosses {
  at::Tensor losses;   // [pairs]
  at::Tensor rewards;  // [pairs, 2]
};

at::Tensor margin_of(const at::Tensor& pairs) {
  return pairs.select(1, 0) - pairs.select(1, 1);
}

PairLosses pair_losses(const PreferenceLossConfig& config, const PairScores& scores) {
  const double beta = config.resolved_beta();
  const at::Tensor means = scores.logprobs / scores.lengths;
  if (config.loss == "sigmoid" || config.is_supervised()) {  // Rafailov et al. 2023
    return {.losses = -at::log_sigmoid(beta * margin_of(scores.logprobs)), .rewards = beta * scores.logprobs};
  }
  if (config.loss == "ipo") {  // Azar et al. 2023
    return {.losses = (margin_of(means) - 1 / (2 * beta)).square(), .rewards = beta * scores.logprobs};
  }
  if (config.loss == "simpo") {  // Meng et al. 2024
    return {.losses = -at::log_sigmoid(beta * margin_of(means) - config.simpo_gamma), .rewards = beta * means};
  }
  // ORPO: Hong et al. 2024. A response whose probability rounds to 1 would have infinite odds.
  constexpr double kBelowZero = -1e-12;
  const at::Tensor log_odds = means - (-means.clamp_max(kBelowZero).expm1()).log();
  return {.losses = -beta * at::log_sigmoid(margin_of(log_odds)), .rewards = beta * means};
}

PairScores pair_scores(const at::Tensor& token_logprobs, Sequences sequences, const LogprobTable* reference) {
  std::vector<double> lengths, baselines;
  for (const PackedSequence& sequence : sequences) {
    if (reference != nullptr && !reference->contains(sequence.key)) {
      fail("a pair has no reference log-probs: they cover only training.steps of the run's own loaders");
    }
    lengths.push_back(static_cast<double>(sequence.targets));
    baselines.push_back(reference != nullptr ? reference->at(sequence.key) : 0.0);
  }
  const auto as_pairs = [&](const std::vector<double>& values) {
    return ops::to_device(at::tensor(values, at::kDouble), token_logprobs.device()).view({-1, 2});
  };
  return {.logprobs = sum_by_sequence(token_logprobs, sequences).view({-1, 2}) - as_pairs(baselines),
          .lengths = as_pairs(lengths)};
}

// Makes the prompts of the chosen sequences targets too.
at::Tensor with_chosen_prompts(const Microbatch& batch, Sequences sequences) {
  const at::Tensor labels = ops::on_host(batch.labels).flatten().clone(), tokens = ops::on_host(batch.inputs.tokens).flatten();
  for (std::size_t i = 0; i < sequences.size(); i += 2) {
    const std::int64_t begin = sequences[i].begin, count = sequences[i].length - 1;
    labels.narrow(0, begin, count).copy_(tokens.narrow(0, begin + 1, count));
  }
  return ops::to_device(labels.view(batch.labels.sizes()), batch.labels.device());
}

// Counts the tokens of the cross entropy: ORPO's has the prompts too.
struct ChosenTokens {
  bool has_prompts = true;
  std::int64_t pairs = 0, tokens = 0;

  void add(std::span<const Microbatch> microbatches) {
    for (const Microbatch& batch : microbatches) {
      const std::vector<PackedSequence> sequences = find_sequences(batch);
      for (std::size_t i = 0; i < sequences.size(); i += 2) {
        ++pairs;
        tokens += has_prompts ? sequences[i].length : sequences[i].targets;
      }
    }
  }

  // Returns the factor that turns a mean over the pairs of all ranks into one over their tokens.
  [[nodiscard]] double pairs_per_token(ProcessGroup& ranks) const {
    const auto all_pairs = static_cast<double>(all_reduce(ranks, pairs, ReduceOp::kSum));
    return all_pairs / static_cast<double>(std::max<std::int64_t>(1, all_reduce(ranks, tokens, ReduceOp::kSum)));
  }
};

struct PreferenceLoss {
  PreferenceLossConfig config;
  const LogprobTable* reference;  // null: the loss has none
  double cross_entropy_weight;    // of orpo and sigmoid_sft

  ObjectiveSums operator()(Model& model, const Microbatch& batch) const {
    model.skip_auxiliary_loss();
    const std::vector<PackedSequence> sequences = find_sequences(batch);
    const bool is_orpo = config.loss == "orpo";
    const at::Tensor logprobs =
        model.token_logprobs(batch.inputs, is_orpo ? with_chosen_prompts(batch, sequences) : batch.labels);
    if (sequences.empty()) {  // padding, which a rank runs in step with the others
      const at::Tensor zero = logprobs.sum();
      return {.loss = zero, .metrics = std::vector(4, zero.detach())};
    }
    const at::Tensor responses = logprobs.masked_fill(batch.labels.eq(kIgnoredLabel), 0);
    const PairLosses pairs = pair_losses(config, pair_scores(responses, sequences, reference));
    at::Tensor loss = pairs.losses.sum();
    if (is_orpo || config.is_supervised()) {
      loss = loss - cross_entropy_weight * sum_by_sequence(logprobs, sequences).view({-1, 2}).select(1, 0).sum();
    }
    const at::Tensor rewards = pairs.rewards.detach(), margins = margin_of(rewards);
    return {.loss = loss.to(at::kFloat),
            .metrics = {margins.gt(0).sum(), margins.sum(), rewards.select(1, 0).sum(), rewards.select(1, 1).sum()}};
  }
};

Objective make_preference_objective(const PreferenceLossConfig& config, const LogprobTable& reference, double pairs_per_token) {
  return {.metric_names = {"reward_accuracy", "reward_margin", "chosen_reward", "rejected_reward"},
          .normalizer = [](const Microbatch& batch) { return std::ssize(find_sequences(batch)) / 2; },
          .evaluate = PreferenceLoss{.config = config,
                                     .reference = config.needs_reference() ? &reference : nullptr,
                                     .cross_entropy_weight = pairs_per_token}};
}

}  // namespace

Objective preference_objective(const PreferenceLossConfig& config, const LogprobTable& reference,
                               std::span<const Microbatch> microbatches, ProcessGroup& ranks) {
  ChosenTokens chosen{.has_prompts = !config.is_supervised()};
  chosen.add(microbatches);
  return make_preference_objective(config, reference, chosen.pairs_per_token(ranks));
}

Objective preference_objective(const PreferenceLossConfig& config, const LogprobTable& reference, DataLoader* validation,
                               ProcessGroup& ranks) {
  ChosenTokens chosen{.has_prompts = !config.is_supervised()};
  if (validation != nullptr) {
    validation->rewind();
    while (const auto step = validation->next_step()) {
      chosen.add(to_microbatches(*step, at::kCPU));
    }
  }
  return make_preference_objective(config, reference, chosen.pairs_per_token(ranks));
}

RecipeMetric reward_accuracy_metric() {
  return {.name = "reward_accuracy", .higher_is_better = true, .tie_break = "reward_margin", .compare = add_reward_accuracy};
}

}  // namespace rhea
