#include "rhea/train/build.h"

#include "rhea/core/error.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/models/build_model.h"
#include "rhea/pretrained/configured_model.h"

#include <limits>

namespace rhea {
namespace {

// Not an error, so that optimizer.name can be overridden for a config or a run that uses Muon.
void warn_of_unused_muon_keys(const OptimizerConfig& config) {
  const OptimizerConfig defaults;
  const bool has_muon_keys = config.muon_lr_ratio != defaults.muon_lr_ratio || config.muon_momentum != defaults.muon_momentum ||
                             config.muon_ns_steps != defaults.muon_ns_steps || config.muon_adjust_lr != defaults.muon_adjust_lr ||
                             config.muon_dtype != defaults.muon_dtype;
  if (has_muon_keys && config.name != "Muon") {
    warn_about("settings", "the optimizer.muon_* settings have no effect with optimizer.name={}", config.name);
  }
}

}  // namespace

std::unique_ptr<Model> build_model(const PretrainConfig& config, std::int64_t tokenizer_vocab_size) {
  auto model = config.model.custom ? config.model.custom(config) : build_model(configured_model_args(config));
  const ModelConfig& given = config.model;
  const ModelShape& shape = model->shape();
  for (const auto& [wanted, actual] : {std::pair(given.dim, shape.dim),
                                       {given.n_layers, shape.layers},
                                       {given.n_heads, shape.heads},
                                       {given.n_kv_heads, shape.kv_heads}}) {
    if (wanted > 0 && wanted != actual) {
      fail_usage("this recipe's model has the size {} where a key of [model] asks for {}: build it from configured_model_args()",
                 actual, wanted);
    }
  }
  if (tokenizer_vocab_size > model->shape().vocab_size) {
    fail_usage(
        "the tokenizer has vocabulary size {}, but the model only {}: set model.vocab_size={} or use another tokenizer.path",
        tokenizer_vocab_size, model->shape().vocab_size, tokenizer_vocab_size);
  }
  return model;
}

std::int64_t recompute_every(const ActivationCheckpointConfig& config) {
  if (config.mode == "none") {
    return 0;
  }
  return config.mode == "full" ? 1 : config.selective_ac_option;
}

std::int64_t microbatches_per_step(const TrainingConfig& config, int batch_dim_size) {
  const std::int64_t rows = config.local_batch_size * batch_dim_size;
  const std::int64_t global = config.global_batch_size < 0 ? rows : config.global_batch_size;
  if (global < rows || global % rows != 0) {
    fail_usage(
        "training.global_batch_size = {} is not a multiple of {} (training.local_batch_size = {} on each of {} data-parallel "
        "ranks)",
        global, rows, config.local_batch_size, batch_dim_size);
  }
  return global / rows;
}

std::string describe_batch(const TrainingConfig& config, int batch_dim_size) {
  const auto counted = [](std::int64_t n, std::string_view one, std::string_view many) {
    return fmt::format("{} {}", n, n == 1 ? one : many);
  };
  const std::int64_t microbatches = microbatches_per_step(config, batch_dim_size), rows = config.local_batch_size;
  return fmt::format("{} x {} x {} x {} tokens = {} tokens per step", counted(batch_dim_size, "rank", "ranks"),
                     counted(microbatches, "microbatch", "microbatches"), counted(rows, "sequence", "sequences"), config.seq_len,
                     with_thousands(batch_dim_size * microbatches * rows * config.seq_len));
}

std::unique_ptr<Optimizer> build_optimizer(const OptimizerConfig& config, std::vector<NamedTensor> parameters) {
  warn_of_unused_muon_keys(config);
  return build_optimizer({.name = config.name,
                          .beta1 = config.beta1,
                          .beta2 = config.beta2,
                          .eps = config.eps,
                          .weight_decay = config.weight_decay,
                          .decay = config.decay_parameters,
                          .momentum = config.momentum,
                          .loraplus_lr_ratio = config.loraplus_lr_ratio,
                          .embedding_lr_ratio = config.embedding_lr_ratio,
                          .muon_lr_ratio = config.muon_lr_ratio,
                          .muon = {.momentum = config.muon_momentum,
                                   .ns_steps = config.muon_ns_steps,
                                   .match_rms_adamw = config.muon_adjust_lr == "match_rms_adamw",
                                   .dtype = config.muon_dtype == "bfloat16" ? at::kBFloat16 : at::kFloat},
                          .expert_bias_rate = config.expert_bias_rate},
                         std::move(parameters));
}

LrSchedule build_lr_schedule(const LrSchedulerConfig& config, std::int64_t training_steps) {
  LrScheduleOptions options;
  options.warmup_steps = config.warmup_steps;
  options.decay_ratio = config.decay_ratio < 0 ? std::nullopt : std::optional(config.decay_ratio);
  options.decay_type = config.decay_type;
  options.min_lr_factor = config.min_lr_factor;
  options.follows_run = config.total_steps == 0;
  return {options, config.total_steps > 0 ? config.total_steps : training_steps, config.warmup_from_zero};
}

std::unique_ptr<OutlierGuard> build_outlier_guard(const OptimizerConfig& config) {
  const OutlierGuardOptions options{.max_loss_z = config.skip_loss_zscore, .max_grad_norm_z = config.skip_grad_norm_zscore};
  return std::make_unique<OutlierGuard>(options);  // without limits, it keeps the history for a rollback that sets one
}

ProfilerOptions profiler_options(const TrainConfig& config) {
  const ProfilingConfig& section = config.profiling;
  return {.summary = section.summary,
          .enabled = section.enable_profiling,
          .folder = std::filesystem::path(config.job.dump_folder) / section.save_traces_folder,
          .every = section.profile_freq,
          .warmup = section.profiler_warmup,
          .active = section.profiler_active};
}

Budget build_budget(const TrainingConfig& config) {
  return {.steps = config.steps,
          .tokens = config.max_tokens,
          .flops = config.max_flops,
          .seconds = config.max_seconds,
          .target_loss = config.target_loss,
          .finds_length = config.find_length};
}

Budget build_budget(const TrainingConfig& config, const Model& model, int batch_dim_size) {
  Budget budget = build_budget(config);
  budget.step_tokens = microbatches_per_step(config, batch_dim_size) * batch_dim_size * config.local_batch_size * config.seq_len;
  budget.step_flops = static_cast<double>(budget.step_tokens) * static_cast<double>(model.causal_flops_per_token(config.seq_len));
  return budget;
}

NormType norm_type(const TrainingConfig& config) {
  return {config.norm_type == "inf" ? std::numeric_limits<double>::infinity() : 2.0};
}

}  // namespace rhea
