#include "rhea/train/plan/step_time.h"

#include "rhea/core/clock.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/random.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/batch.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/peak_speed.h"
#include "rhea/train/build.h"
#include "rhea/train/gradients.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/memory/memory_plan.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/prepare_model.h"
#include "rhea/train/step.h"

#include <ATen/Parallel.h>

#include <algorithm>

namespace rhea {
namespace {

// Uses as many threads as the run will, while it lives.
class FittedThreads {
 public:
  FittedThreads(std::int64_t dim, std::int64_t tokens) { at::set_num_threads(ops::cpu::threads_for(dim, tokens)); }
  FittedThreads(const FittedThreads&) = delete;
  FittedThreads& operator=(const FittedThreads&) = delete;
  ~FittedThreads() { at::set_num_threads(before_); }

 private:
  int before_ = at::get_num_threads();
};

Batch random_batch(const TrainingConfig& training, std::int64_t vocab_size) {
  Batch batch{.rows = training.local_batch_size, .seq_len = training.seq_len, .tokens = {}, .labels = {}, .document_starts = {}};
  batch.valid_labels = batch.rows * batch.seq_len;
  const auto draw = [vocab_size](std::uint64_t key, std::int64_t i) {
    return static_cast<std::int64_t>(uniform(key, i) * static_cast<double>(vocab_size));
  };
  for (std::int64_t i = 0; i < batch.valid_labels; ++i) {
    batch.tokens.push_back(draw(1, i));
    batch.labels.push_back(draw(2, i));
  }
  batch.document_starts.resize(batch.tokens.size());
  return batch;
}

struct StepParts {
  double microbatch = 0;
  double update = 0;
};

// Returns the median step. The first allocates memory and compiles kernels, so it does not count.
StepParts time_steps(Model& model, const PretrainConfig& config, at::Device device, double seconds) {
  const auto alone = single_rank_group();
  PreparedModel prepared = prepare_model(model, config, device, {.ranks = *alone, .shards = *alone, .replicas = *alone});
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(model));
  const std::vector microbatches = {to_microbatch(random_batch(config.training, model.shape().vocab_size), device)};
  const auto time_one = [&] {
    throw_if_stop_requested();
    const double start = monotonic_seconds();
    const StepLosses losses = compute_gradients(model, microbatches, prepared.layout, prepared.precision);
    losses.loss_sum.item<double>();  // waits for the device
    const double computed = monotonic_seconds();
    const StepTotals totals = compute_global_losses(losses, gradient_norm(model, prepared.layout), 0, prepared.layout);
    clip_gradients(model, config.training.max_norm, totals.gradient_norm);
    run_optimizer_step(*optimizer, /*lr=*/0, prepared.precision, /*guard=*/nullptr, totals, Progress());
    return StepParts{.microbatch = computed - start, .update = monotonic_seconds() - computed};
  };
  time_one();
  std::vector<StepParts> steps;
  const double end = monotonic_seconds() + seconds;
  while (steps.size() < 3 || monotonic_seconds() < end) {
    steps.push_back(time_one());
  }
  std::ranges::sort(steps, {}, [](const StepParts& step) { return step.microbatch + step.update; });
  return steps[(steps.size() - 1) / 2];
}

// The run itself allocates the same afterwards.
bool fits_in_one_rank(const PretrainConfig& config, const Model& shapes, const RunPlace& place) {
  PretrainConfig alone = config;
  alone.parallelism = {};
  alone.training.global_batch_size = -1;
  const MemoryPlan plan = plan_memory(shapes, memory_plan_options(alone, shapes, /*ranks=*/1, place.device));
  return 2 * static_cast<double>(plan.peak) < place.free.bytes;
}

}  // namespace

double measure_cpu_peak(at::ScalarType dtype, const ops::IntegerFormats& formats) {
  const auto peak_in = [dtype](std::optional<ops::MatmulFormat> format) {
    return format ? ops::measure_integer_gemm_peak(*format) : ops::measure_gemm_peak(at::kCPU, dtype);
  };
  const double forward = peak_in(formats.forward);
  return formats.backward == formats.forward ? forward : 2 / ((1 / forward) + (1 / peak_in(formats.backward)));
}

double estimate_training_flops(const Model& shapes, at::Device device) {
  constexpr double kCpuUtilization = 0.6;
  constexpr double kGpuUtilization = 0.5;
  constexpr int kMeasurements = 4;
  if (!device.is_cpu()) {
    return kGpuUtilization * ops::measure_gemm_peak(device, shapes.compute_dtype());
  }
  double peak = 0;
  for (int i = 0; i < kMeasurements; ++i) {  // other processes can only lower it
    peak = std::max(peak, measure_cpu_peak(shapes.compute_dtype(), frozen_formats(shapes)));
  }
  return kCpuUtilization * peak;
}

double pretraining_step_seconds(const PretrainConfig& config, const RunPlace& place, double seconds) {
  constexpr double kLongestStep = 3;  // in multiples of `seconds`
  const LogFilter said_by_the_run(LogFilter::Drops::kAll);
  const TrainingConfig& training = config.training;
  const int batch_ranks = data_parallel_degrees(config.parallelism, place.ranks).size();
  const auto microbatches = static_cast<double>(microbatches_per_step(training, batch_ranks));
  const auto sharing_ranks = static_cast<double>(config.parallelism.model_parallel_size());
  const std::int64_t tokens = training.local_batch_size * training.seq_len;
  const auto model = build_model(config, /*tokenizer_vocab_size=*/0);
  const FittedThreads threads(model->shape().dim, std::max(tokens, training.global_batch_size * training.seq_len / place.ranks));
  plan_precision(training.mixed_precision_param, *model, place.device);
  const double flops = static_cast<double>(tokens) * static_cast<double>(model->causal_flops_per_token(training.seq_len));
  StepParts step{.microbatch = flops / estimate_training_flops(*model, place.device)};
  if (step.microbatch < kLongestStep * seconds && fits_in_one_rank(config, *model, place)) {
    step = time_steps(*model, config, place.device, seconds);
  }
  return ((microbatches * step.microbatch) + step.update) / sharing_ranks;
}

}  // namespace rhea
