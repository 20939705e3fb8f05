#include "cli/torch/gpu_training.h"

#include "rhea/core/clock.h"
#include "rhea/data/loader/batch.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/build_model.h"
#include "rhea/models/gpu_dtype.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/peak_speed.h"
#include "rhea/optim/optimizer.h"
#include "rhea/peft/lora.h"
#include "rhea/train/gradients.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/mixed_precision.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/stack.h>
#include <fmt/format.h>

namespace rhea::cli {
namespace {

struct BatchShape {
  std::int64_t sequences;
  std::int64_t seq_len;
  std::int64_t document_len;

  [[nodiscard]] std::int64_t tokens() const { return sequences * seq_len; }
};

// The documents count in steps of seven.
Batch counting_batch(const BatchShape& shape, std::int64_t step) {
  Batch batch;
  batch.rows = shape.sequences;
  batch.seq_len = shape.seq_len;
  batch.valid_labels = shape.tokens();
  for (std::int64_t i = 0; i < shape.tokens(); ++i) {
    batch.tokens.push_back((step + i) * 7 % 97);
    batch.labels.push_back((step + i + 1) * 7 % 97);
    batch.document_starts.push_back(static_cast<std::int32_t>(i % shape.seq_len / shape.document_len * shape.document_len));
  }
  return batch;
}

// Returns the losses on the CPU, so the device has finished.
at::Tensor train_steps(Model& model, std::string_view precision_name, const BatchShape& shape, std::int64_t steps, double lr) {
  MixedPrecision precision(precision_name, model, model.device());
  precision.load_state({.scale = 128, .steps_since_change = 0});  // low enough that fp16 need not skip a step
  const auto optimizer = build_optimizer(OptimizerOptions{}, trained_parameters(model));
  const auto alone = single_rank_group();
  std::vector<at::Tensor> losses;
  for (std::int64_t step = 0; step < steps; ++step) {
    const std::vector microbatches = {to_microbatch(counting_batch(shape, step), model.device())};
    losses.push_back(compute_gradients(model, microbatches, *alone, precision).loss_sum);
    clip_gradients(model, /*max_norm=*/1, gradient_norm(model, *alone).item<double>());
    optimizer->step(lr);
  }
  return at::stack(losses).cpu();
}

struct TimedSize {
  const char* flavor;
  BatchShape batch;
  std::int64_t gib;  // that it needs, rounded up
};

double rough_flops_per_second(at::Device gpu, at::ScalarType dtype) {
  constexpr std::int64_t kSide = 1024;
  const at::Tensor x = at::ones({kSide, kSide}, at::TensorOptions(dtype).device(gpu));
  const auto multiply = [&] { ops::multiply(x, x, at::kFloat)[0][0].item<float>(); };
  return ops::best_speed(2.0 * kSide * kSide * kSide, /*tries=*/4, multiply, monotonic_seconds);
}

TimedSize choose_size(at::Device gpu, at::ScalarType dtype) {
  constexpr double kMostSecondsPerStep = 5;
  constexpr BatchShape kBatch{.sequences = 4, .seq_len = 1024, .document_len = 1024};
  const double speed = rough_flops_per_second(gpu, dtype);
  for (const TimedSize& size : {TimedSize{"1B", kBatch, 8}, TimedSize{"134M", kBatch, 3}}) {
    const std::int64_t flops =
        build_model(ModelOptions{.flavor = size.flavor})->flops_per_token(kBatch.seq_len) * kBatch.tokens();
    if (static_cast<double>(flops) <= kMostSecondsPerStep * speed && size.gib << 30 <= ops::available_gpu_bytes(gpu)) {
      return size;
    }
  }
  return {.flavor = "debugmodel_tiny", .batch = {.sequences = 2, .seq_len = 64, .document_len = 64}, .gib = 0};
}

// Drawing a billion weights on the host would take longer than all checks.
std::unique_ptr<Model> random_lora_model(const char* flavor, const at::TensorOptions& options) {
  auto model = build_model(ModelOptions{.flavor = flavor});
  for (Parameter& parameter : model->parameters()) {
    if (parameter.shape.size() > 1) {
      parameter.tensor = at::empty(parameter.shape, options).normal_(0, 0.02);
    } else {
      parameter.tensor = at::ones(parameter.shape, options.dtype(at::kFloat));
    }
  }
  LoraOptions lora;
  lora.rank = 16;
  add_lora(*model, lora, /*seed=*/0);
  return model;
}

}  // namespace

at::Tensor training_losses(at::Device device, const std::string& family, std::string_view precision_name) {
  const auto model = build_model(ModelOptions{.family = family, .flavor = "debugmodel_tiny"});
  model->materialize(device, /*seed=*/0);
  return train_steps(*model, precision_name, {.sequences = 2, .seq_len = 64, .document_len = 25}, /*steps=*/20, /*lr=*/3e-3);
}

std::string time_finetuning(at::Device gpu) {
  constexpr std::int64_t kSteps = 10;
  constexpr double kLearningRate = 1e-4;
  const at::ScalarType dtype = gpu_dtype(ModelShape(), gpu);
  const TimedSize size = choose_size(gpu, dtype);
  const auto model = random_lora_model(size.flavor, at::TensorOptions(dtype).device(gpu));
  train_steps(*model, "auto", size.batch, /*steps=*/2, kLearningRate);  // loads the kernels and fills the allocator
  const double start = monotonic_seconds();
  train_steps(*model, "auto", size.batch, kSteps, kLearningRate);
  const double speed = static_cast<double>(kSteps * size.batch.tokens()) / (monotonic_seconds() - start);
  const double flops = speed * static_cast<double>(model->causal_flops_per_token(size.batch.seq_len));
  return fmt::format(
      "LoRA on a random Llama {} in {}, {} steps of {} x {} tokens\n  {:.0f} tokens/s, {:.3g} TFLOP/s, {:.2f} GiB at the peak",
      size.flavor, c10::getDtypeNames(dtype).first, kSteps, size.batch.sequences, size.batch.seq_len, speed, flops / 1e12,
      peak_device_memory(gpu).peak_gib);
}

}  // namespace rhea::cli
