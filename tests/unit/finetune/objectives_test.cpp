// The losses of DPO, GRPO and distillation, against the formulas of their papers on each sequence's plain logits.
#include "rhea/finetune/distill/teacher.h"
#include "rhea/finetune/dpo/pair_batch.h"
#include "rhea/finetune/dpo/preference_objective.h"
#include "rhea/finetune/grpo/episodes.h"
#include "rhea/finetune/grpo/policy_gradients.h"
#include "rhea/finetune/grpo/rewards.h"
#include "rhea/train/mixed_precision.h"
#include "tests/unit/models/tiny_models.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/tensor.h>
#include <gtest/gtest.h>

#include <cmath>

namespace rhea {
namespace {

constexpr double kSummationError = 1e-4;  // of fp32 sums in another order

at::Tensor row_of(const std::vector<std::int32_t>& values) {
  return at::tensor(values, at::kInt).to(at::kLong).unsqueeze(0);
}

// Returns [tokens, vocab].
at::Tensor plain_log_softmax(Model& model, const at::Tensor& tokens, double temperature) {
  return (model.logits(model.hidden_states({tokens, {}}))[0] / temperature).log_softmax(-1);
}

at::Tensor response_logprobs(Model& model, std::vector<std::int32_t> tokens, const std::vector<std::int32_t>& response,
                             double temperature = 1) {
  const std::int64_t first = std::ssize(tokens) - 1;
  tokens.insert(tokens.end(), response.begin(), response.end());
  return plain_log_softmax(model, row_of(tokens), temperature)
      .narrow(0, first, std::ssize(response))
      .gather(1, row_of(response).t());
}

double logistic_loss(double margin) {
  return std::log1p(std::exp(-margin));
}

double log_odds_of(double logprob) {
  return std::log(std::exp(logprob) / (1 - std::exp(logprob)));
}

// Two rows, each with the prompt 1 2, the chosen response 3 4 5 and the rejected one 6 7.
Microbatch two_equal_pairs() {
  Microbatch batch;
  batch.inputs.tokens = row_of({1, 2, 3, 4, 1, 2, 6}).repeat({2, 1});
  batch.inputs.document_starts = row_of({0, 0, 0, 0, 4, 4, 4}).to(at::kInt).repeat({2, 1});
  batch.labels = row_of({-100, 3, 4, 5, -100, 6, 7}).repeat({2, 1});
  return batch;
}

TEST(PreferenceObjective, HasTheLossAndRewardsOfEachPaper) {
  const auto model = tiny_model("llama");
  const Microbatch batch = two_equal_pairs();
  const std::vector<PackedSequence> sequences = find_sequences(batch);
  const LogprobTable reference = {{sequences.at(0).key, -14}, {sequences.at(1).key, -7}};
  const auto chosen = response_logprobs(*model, {1, 2}, {3, 4, 5}).sum().item<double>();
  const auto rejected = response_logprobs(*model, {1, 2}, {6, 7}).sum().item<double>();
  const auto nll = -response_logprobs(*model, {1}, {2, 3, 4, 5}).mean().item<double>();
  constexpr double kBeta = 0.25;
  const auto expect_loss = [&](const char* name, double loss, double chosen_score, double rejected_score) {
    const Objective objective = preference_objective({.loss = name, .beta = kBeta, .simpo_gamma = 0.3}, reference,
                                                     std::span(&batch, 1), *single_rank_group());
    const ObjectiveSums sums = objective.evaluate(*model, batch);
    EXPECT_EQ(objective.normalizer(batch), 2);
    EXPECT_NEAR(sums.loss.item<double>() / 2, loss, kSummationError) << name;
    const double margin = kBeta * (chosen_score - rejected_score);
    const std::array metrics = {margin > 0 ? 1.0 : 0.0, margin, kBeta * chosen_score, kBeta * rejected_score};
    for (std::size_t i = 0; i < metrics.size(); ++i) {
      EXPECT_NEAR(sums.metrics.at(i).item<double>() / 2, metrics[i], kSummationError) << name << " " << objective.metric_names[i];
    }
  };
  const double chosen_gain = chosen + 14;
  const double rejected_gain = rejected + 7;
  expect_loss("sigmoid", logistic_loss(kBeta * (chosen_gain - rejected_gain)), chosen_gain, rejected_gain);
  expect_loss("ipo", std::pow((chosen_gain / 3) - (rejected_gain / 2) - (0.5 / kBeta), 2), chosen_gain, rejected_gain);
  const double chosen_mean = chosen / 3;
  const double rejected_mean = rejected / 2;
  expect_loss("simpo", logistic_loss((kBeta * (chosen_mean - rejected_mean)) - 0.3), chosen_mean, rejected_mean);
  expect_loss("orpo", nll + (kBeta * logistic_loss(log_odds_of(chosen_mean) - log_odds_of(rejected_mean))), chosen_mean,
              rejected_mean);
}

TEST(PreferenceObjective, ADamagedCacheIsEmpty) {
  std::string bytes = serialize_logprobs({{7, -1.5}});
  EXPECT_EQ(parse_logprobs(bytes).at(7), -1.5);
  bytes[9] ^= 1;
  EXPECT_TRUE(parse_logprobs(bytes).empty());
}

TEST(Distillation, IsTheKlDivergenceAtTheTargets) {
  const auto student = tiny_model("llama");
  const auto teacher = tiny_model("odd_heads");
  Microbatch batch;
  batch.inputs.tokens = row_of({1, 2, 3, 4});
  batch.labels = row_of({-100, 3, 4, -100});
  const at::Tensor own = plain_log_softmax(*student, batch.inputs.tokens, 0.5).narrow(0, 1, 2);
  const at::Tensor taught = plain_log_softmax(*teacher, batch.inputs.tokens, 0.5).narrow(0, 1, 2);
  const auto forward = (taught.exp() * (taught - own)).sum().item<double>();
  const auto reverse = (own.exp() * (own - taught)).sum().item<double>();
  ASSERT_GT(std::abs(forward - reverse), 10 * kSummationError);
  for (const auto& [loss, expected] : {std::pair{"forward_kl", forward}, {"reverse_kl", reverse}}) {
    const ObjectiveSums sums =
        distillation_objective({.teacher = "", .loss = loss, .temperature = 0.5}, *teacher).evaluate(*student, batch);
    EXPECT_NEAR(sums.loss.item<double>(), expected, kSummationError);
    EXPECT_NEAR(sums.metrics.at(0).item<double>(), forward, kSummationError);
  }
}

TEST(Grpo, AdvantagesAreStandardizedWithinTheirGroup) {
  std::vector<Rollout> rollouts = {
      {.reward = 1}, {.reward = 3}, {.reward = 5}, {.group = 1, .reward = 9}, {.group = 1, .reward = 8}};
  compute_advantages(rollouts, /*scales=*/false);
  EXPECT_DOUBLE_EQ(rollouts[0].advantage, -2);
  EXPECT_DOUBLE_EQ(rollouts[3].advantage, 0.5);
  compute_advantages(rollouts, /*scales=*/true);
  EXPECT_DOUBLE_EQ(rollouts[2].advantage, 2 / 2.0001);  // TRL adds 1e-4 to the sample standard deviation
}

TEST(Grpo, RewardsAreAWeightedSum) {
  GrpoSection config;
  config.rewards = {"json", "exact_match"};
  config.reward_weights = {0.25, 2};
  const std::vector<Rollout> rollouts = {{.reference = "{}", .response = "{}"}, {.reference = "x", .response = "{}"}};
  EXPECT_EQ(build_reward(config).score(rollouts), (std::vector{2.25, 0.25}));
}

// Returns the gradient of the output weights. The rollouts are three, with six tokens.
at::Tensor plain_policy_gradient(const std::vector<Rollout>& rollouts, Model& reference, const GrpoSection& config) {
  const auto model = tiny_model("llama");
  for (const Rollout& rollout : rollouts) {
    const std::map<std::string, double> divisors = {
        {"dapo", 6}, {"grpo", 3 * rollout.tokens.size()}, {"dr_grpo", 3 * config.max_new_tokens}};
    const at::Tensor own = response_logprobs(*model, rollout.prompt_tokens, rollout.tokens, config.temperature);
    const at::Tensor frozen = response_logprobs(reference, rollout.prompt_tokens, rollout.tokens, config.temperature);
    // This is REINFORCE, with the log-ratio to the reference as a penalty on the advantage.
    const at::Tensor reward = rollout.advantage - config.beta * (own - frozen).detach();
    (-(reward * own).sum() / divisors.at(config.loss)).backward();
  }
  return model->output_weight().tensor.grad();
}

TEST(Grpo, EachLossHasItsPolicyGradient) {
  const std::vector<Rollout> rollouts = {{.prompt_tokens = {1, 2}, .tokens = {3, 4, 5}, .advantage = 1},
                                         {.prompt_tokens = {1, 2}, .tokens = {6}, .advantage = -0.5},
                                         {.group = 1, .prompt_tokens = {7}, .tokens = {8, 9}, .advantage = 0}};
  const Episodes episodes(rollouts);
  for (Rollout& rollout : episodes.rollouts()) {
    rollout.is_sampled.assign(rollout.tokens.size(), true);
  }
  const auto model = tiny_model("llama");
  const auto reference = tiny_model("odd_heads");
  const auto rank = single_rank_group();
  MixedPrecision precision("float32", *model, at::kCPU);
  GrpoConfig config;
  config.grpo.max_new_tokens = 5;
  config.training.local_batch_size = 1;
  config.training.seq_len = 4;  // the groups need a microbatch each
  for (const char* loss : {"dapo", "grpo", "dr_grpo"}) {
    for (const auto& [beta, temperature] : {std::pair{0.0, 1.0}, {0.3, 0.7}}) {
      config.grpo.loss = loss;
      config.grpo.beta = beta;
      config.grpo.temperature = temperature;
      compute_policy_gradients(*model, beta > 0 ? reference.get() : nullptr, episodes, config, *rank, precision);
      const at::Tensor expected = plain_policy_gradient(rollouts, *reference, config.grpo);
      EXPECT_LT((model->output_weight().tensor.grad() - expected).abs().max().item<double>(), kSummationError)
          << loss << " " << beta;
    }
  }
}

}  // namespace
}  // namespace rhea
