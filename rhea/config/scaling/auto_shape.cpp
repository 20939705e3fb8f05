#include "rhea/config/scaling/auto_shape.h"

#include "rhea/config/pretrain_config.h"
#include "rhea/config/scaling/scaling_laws.h"
#include "rhea/config/spec/resolve.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

namespace rhea {
namespace {

std::int64_t nearest_power_of_two(double x) {
  return std::int64_t{1} << std::max(0L, std::lround(std::log2(x)));
}

std::int64_t nearest_multiple(double x, std::int64_t unit) {
  return unit * std::max<std::int64_t>(1, std::llround(x / static_cast<double>(unit)));
}

double with_two_digits(double x) {
  return std::stod(fmt::format("{:.1e}", x));
}

// A 0 that is given asks for the flavor's size too.
void choose_size(const KeyTable& keys, std::string_view name, std::int64_t& field, std::int64_t value) {
  set_default(keys, name, field, value);
  field = field > 0 ? field : value;
}

std::int64_t given_size(const KeyTable& keys, std::string_view name, std::int64_t field) {
  return keys.is_given(name) ? field : 0;
}

std::int64_t usual_head_dim(double dim) {
  if (dim < 256) {
    return 32;
  }
  return dim < 2048 ? 64 : 128;
}

// RoPE needs heads of an even size. If there are none, building the model says so.
std::int64_t heads_for(std::int64_t dim, std::int64_t multiple) {
  const std::int64_t usual = usual_head_dim(static_cast<double>(dim));
  std::int64_t best = multiple;
  for (std::int64_t heads = multiple; 2 * heads <= dim; heads += multiple) {
    if (dim % (2 * heads) == 0 && std::abs((dim / heads) - usual) < std::abs((dim / best) - usual)) {
      best = heads;
    }
  }
  return best;
}

void choose_model(PretrainConfig& config, const KeyTable& keys, double work) {
  constexpr std::int64_t kQuantizedBlock = 32;
  ModelConfig& model = config.model;
  const std::int64_t tensor_ranks = config.parallelism.tensor_parallel_degree;
  const std::int64_t head_groups = std::lcm(std::max<std::int64_t>(1, model.n_kv_heads), tensor_ranks);
  const std::int64_t given_heads = given_size(keys, "model.n_heads", model.n_heads);
  const double width = scaling::kWidth(work);
  const std::int64_t unit = given_heads > 0 ? std::lcm(2 * given_heads, kQuantizedBlock) : head_groups * usual_head_dim(width);
  choose_size(keys, "model.dim", model.dim, nearest_multiple(width, unit));
  const auto dim = static_cast<double>(model.dim);
  choose_size(keys, "model.n_heads", model.n_heads, heads_for(model.dim, head_groups));
  choose_size(keys, "model.hidden_dim", model.hidden_dim, nearest_multiple(dim * 8 / 3, kQuantizedBlock * tensor_ranks));
  choose_size(keys, "model.n_layers", model.n_layers,
              nearest_multiple(scaling::kLayers(dim), config.parallelism.pipeline_parallel_degree));
}

std::int64_t vocabulary_for(const PretrainConfig& config, double work, const ShapeLimits& limits) {
  constexpr double kSmallest = 512;
  if (const std::int64_t given = limits.tokenizer_size > 0 ? limits.tokenizer_size : config.tokenizer.vocab_size; given > 0) {
    return given;
  }
  const double largest = limits.corpus_bytes > 0 ? scaling::kLargestVocabulary(limits.corpus_bytes) : HUGE_VAL;
  return nearest_power_of_two(std::max(kSmallest, std::min(scaling::kVocabulary(work), largest)));
}

// A given local_batch_size alone keeps its usual meaning: one microbatch per step.
void choose_batch(PretrainConfig& config, const KeyTable& keys, double work, std::int64_t ranks) {
  constexpr double kLongest = 4096;
  constexpr std::int64_t kMicrobatchTokens = 4096;
  TrainingConfig& training = config.training;
  const double length = std::min(scaling::kSequenceLength(static_cast<double>(config.model.dim)), kLongest);
  set_default(keys, "training.seq_len", training.seq_len, nearest_power_of_two(length));
  if (keys.is_given("training.local_batch_size")) {
    return;
  }
  const bool has_global = keys.is_given("training.global_batch_size") && training.global_batch_size > 0;
  const double wanted = scaling::kStepTokens(work) / static_cast<double>(training.seq_len * ranks);
  const std::int64_t of_rank =
      has_global ? std::max<std::int64_t>(1, training.global_batch_size / ranks) : nearest_power_of_two(wanted);
  const std::int64_t fitting = std::max<std::int64_t>(1, kMicrobatchTokens / training.seq_len);
  training.local_batch_size = std::min(of_rank, fitting);
  while (of_rank % training.local_batch_size != 0) {
    --training.local_batch_size;
  }
  const std::int64_t global = of_rank > training.local_batch_size ? of_rank * ranks : -1;
  set_default(keys, "training.global_batch_size", training.global_batch_size, global);
}

double matrix_parameters(const ModelConfig& model) {
  const auto dim = static_cast<double>(model.dim);
  const auto layer = dim * static_cast<double>((4 * model.dim) + (3 * model.hidden_dim));
  return (static_cast<double>(model.n_layers) * layer) + (dim * static_cast<double>(model.vocab_size));
}

void choose_muon_settings(PretrainConfig& config, const KeyTable& keys, double forgetting, const ShapeLimits& limits) {
  constexpr double kRateRatio = 0.7;
  constexpr double kTokensPerWidth = 64;  // from which more iterations cost little beside the step
  OptimizerConfig& optimizer = config.optimizer;
  const bool is_cheap = tokens_of_step(config, limits) >= kTokensPerWidth * static_cast<double>(config.model.dim);
  set_default(keys, "optimizer.muon_lr_ratio", optimizer.muon_lr_ratio, kRateRatio);
  set_default(keys, "optimizer.muon_momentum", optimizer.muon_momentum, with_two_digits(1 - (forgetting / 2)));
  set_default<std::int64_t>(keys, "optimizer.muon_ns_steps", optimizer.muon_ns_steps, is_cheap ? 5 : 3);
}

}  // namespace

void choose_shape(PretrainConfig& config, const KeyTable& keys, double work, const ShapeLimits& limits) {
  choose_model(config, keys, work);
  choose_size(keys, "model.vocab_size", config.model.vocab_size, vocabulary_for(config, work, limits));
  choose_batch(config, keys, work, limits.batch_ranks);
}

void choose_rates(PretrainConfig& config, const KeyTable& keys, double steps, const ShapeLimits& limits) {
  constexpr double kEmbeddingRatio = 5;
  constexpr double kAdamWRate = 0.5;  // it also updates the layers then
  constexpr double kLeastForgetting = 0.1;
  constexpr double kStrongestDecay = 1;
  OptimizerConfig& optimizer = config.optimizer;
  const double work = steps * work_of_step(config, limits);
  const bool is_muon = optimizer.name == "Muon";
  const double rate = scaling::kLearningRate(static_cast<double>(config.model.dim)) *
                      scaling::kRateOfBatch(tokens_of_step(config, limits) / scaling::kStepTokens(work));
  set_default(keys, "optimizer.lr", optimizer.lr, with_two_digits(is_muon ? rate : kAdamWRate * rate));
  const double ratio = config.model.tie_embeddings == "true" ? 1 : kEmbeddingRatio;
  set_default(keys, "optimizer.embedding_lr_ratio", optimizer.embedding_lr_ratio, ratio);

  const double decay = scaling::kTotalDecay(work) * scaling::kDecayOfPasses(steps / steps_of_pass(config, limits));
  const double weight_decay = std::min(decay / (optimizer.lr * steps), kStrongestDecay);
  set_default(keys, "optimizer.weight_decay", optimizer.weight_decay, with_two_digits(weight_decay));

  const double forgetting = std::max(scaling::kForgetting(steps), kLeastForgetting);
  set_default(keys, "optimizer.beta1", optimizer.beta1, with_two_digits(1 - forgetting));
  if (is_muon) {
    choose_muon_settings(config, keys, forgetting, limits);
  }
  const std::int64_t warmup = std::llround(std::min(steps / 10, std::max(5.0, steps / 100)));
  set_default(keys, "lr_scheduler.warmup_steps", config.lr_scheduler.warmup_steps, warmup);
}

double tokens_of_step(const PretrainConfig& config, const ShapeLimits& limits) {
  const TrainingConfig& training = config.training;
  const std::int64_t rows =
      training.global_batch_size > 0 ? training.global_batch_size : training.local_batch_size * limits.batch_ranks;
  return static_cast<double>(rows * training.seq_len);
}

double flops_of_step(const PretrainConfig& config, const ShapeLimits& limits) {
  const auto attention = static_cast<double>(config.model.n_layers * config.model.dim * config.training.seq_len);
  return 6 * (matrix_parameters(config.model) + attention) * tokens_of_step(config, limits);
}

// The constants are FLOPs that take as long, from profiles of narrow models on a CPU.
double work_of_step(const PretrainConfig& config, const ShapeLimits& limits) {
  constexpr double kPerLogit = 100;
  constexpr double kPerActivation = 4000;
  constexpr double kPerParameter = 350;
  constexpr double kMuonPerWidth = 16;  // of a layer's parameter
  const ModelConfig& model = config.model;
  const auto dim = static_cast<double>(model.dim);
  const auto vocabulary = static_cast<double>(model.vocab_size);
  const double of_token = (kPerLogit * vocabulary) + (kPerActivation * static_cast<double>(model.n_layers) * dim);
  const double matrices = matrix_parameters(model);
  const double update =
      (kPerParameter * (matrices + (vocabulary * dim))) + (kMuonPerWidth * dim * (matrices - (vocabulary * dim)));
  return flops_of_step(config, limits) + (of_token * tokens_of_step(config, limits)) + update;
}

// On prose, a token has 2.2 bytes in a vocabulary of 512, and 4.3 in one of 8,192.
double steps_of_pass(const PretrainConfig& config, const ShapeLimits& limits) {
  constexpr double kMostBytes = 4.5;
  const double bytes = std::clamp((std::log2(static_cast<double>(config.model.vocab_size)) - 4.6) / 2, 1.0, kMostBytes);
  return limits.corpus_bytes > 0 ? limits.corpus_bytes / bytes / tokens_of_step(config, limits) : HUGE_VAL;
}

}  // namespace rhea
