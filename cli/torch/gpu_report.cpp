#include "cli/torch/gpu_report.h"

#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/data/loader/batch.h"
#include "rhea/distributed/choose_device.h"
#include "rhea/distributed/native_group.h"
#include "rhea/distributed/nccl.h"
#include "rhea/distributed/process_group.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/distributed/world.h"
#include "rhea/models/build_model.h"
#include "rhea/models/gpu_dtype.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/disabled_kernels.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/self_check.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/peak_speed.h"
#include "rhea/optim/optimizer.h"
#include "rhea/peft/lora.h"
#include "rhea/train/gradients.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/mixed_precision.h"

#include <ATen/TensorOperators.h>
#include <ATen/core/Tensor.h>
#include <ATen/detail/CUDAHooksInterface.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/stack.h>
#include <fmt/format.h>
#include <torch/headeronly/version.h>

#include <cstdio>
#include <fstream>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli {
namespace {

using ops::Difference;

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

// Returns the losses of 20 steps of the family's smallest model.
at::Tensor training_losses(at::Device device, const std::string& family, std::string_view precision_name) {
  const auto model = build_model(ModelOptions{.family = family, .flavor = "debugmodel_tiny"});
  model->materialize(device, /*seed=*/0);
  return train_steps(*model, precision_name, {.sequences = 2, .seq_len = 64, .document_len = 25}, /*steps=*/20, /*lr=*/3e-3);
}

// Times LoRA steps of the largest Llama, up to 1B, that the GPU has the memory and the speed for. Returns lines to print.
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

// Runs checks and prints a line for each, at once: a later one may crash the process.
class CheckReport {
 public:
  explicit CheckReport(int rank) : rank_(rank) {}

  int failures() const { return failures_; }

  void print(const std::string& line) const {
    if (rank_ == 0) {
      print_now(line);
    }
  }

  void check(const std::string& name, const std::function<Difference()>& compare) {
    try {
      const Difference found = compare();
      add(found.is_tolerable(), name, fmt::format("{:.1e} (at most {:.0e}) in {}", found.error, found.tolerance, found.tensor));
    } catch (const std::exception& error) {
      const std::string reason = reason_of(error);
      add(false, name, reason.substr(0, reason.find('\n')));
    }
  }

 private:
  static void print_now(const std::string& line) {
    std::puts(line.c_str());
    std::fflush(stdout);
  }

  void add(bool has_passed, const std::string& name, const std::string& result) {
    failures_ += has_passed ? 0 : 1;
    if (rank_ == 0 || !has_passed) {
      print_now(fmt::format("  {:<6} {:<38} {}{}", has_passed ? "ok" : "FAILED", name, result,
                            rank_ == 0 ? "" : fmt::format(" (rank {})", rank_)));
    }
  }

  int rank_;
  int failures_ = 0;
};

Difference difference(std::string name, const at::Tensor& found, const at::Tensor& expected, double tolerance) {
  return {.tensor = std::move(name), .error = ops::relative_difference(found, expected), .tolerance = tolerance};
}

void describe_gpu(const CheckReport& report, at::Device gpu) {
  std::string driver;
  std::getline(std::ifstream("/proc/driver/nvidia/version"), driver);
  report.print(fmt::format("GPU\n  name           {} ({} visible)", name_of_gpu(), ops::gpu_count()));
  report.print("  driver         " + (driver.empty() ? "unknown" : driver));
  report.print("  built with     libtorch " TORCH_VERSION);
  report.print("  between GPUs   " + describe_gpu_collectives());
  try {
    const auto yes_no = [](bool value) { return value ? "yes" : "no"; };
    report.print(fmt::format("  free memory    {:.1f} GiB", free_device_memory(gpu, 1).bytes / (1 << 30)));
    report.print(fmt::format("  bf16 matmuls   {}", yes_no(ops::has_fp32_output_matmul(gpu, at::kBFloat16))));
    report.print(fmt::format("  FlashAttention {}", yes_no(ops::has_flash_attention(gpu, at::kHalf, 64))));
    report.print(at::detail::getCUDAHooks().showConfig());
  } catch (const c10::Error& error) {
    report.print("  " + reason_of(error));
  }
}

std::vector<at::ScalarType> usable_dtypes(at::Device gpu) {
  if (ops::has_fp32_output_matmul(gpu, at::kBFloat16)) {
    return {at::kFloat, at::kBFloat16, at::kHalf};
  }
  return {at::kFloat, at::kHalf};
}

void check_layers(CheckReport& report, at::Device gpu, at::ScalarType dtype) {
  const std::vector<std::pair<const char*, ops::LayerCheck>> cases = {
      {"packed documents", {}},
      {"one document per row", {.has_documents = false}},
      {"sliding window", {.window = 7}},
      {"700 tokens, head_dim 128", {.seq_len = 700, .head_dim = 128}},
      {"head_dim 256", {.head_dim = 256}},
      {"shared prefixes", {.shares_prefixes = true}},
      {"shared prefixes, window", {.window = 7, .shares_prefixes = true}},
      {"long shared prefixes", {.seq_len = 150, .shares_prefixes = true, .branch_len = 141}},
      {"gradient accumulation", {.microbatches = 2}},
      {"accumulation in bf16", {.microbatches = 2, .has_bfloat16_weights = true}},
      {"LoRA", {.has_lora = true}},
      {"dropout", {.dropout = 0.25, .has_lora = true}},
      {"Q4_0 weights", {.quantized = GgmlType::kQ4_0}},
      {"Q8_0 weights", {.quantized = GgmlType::kQ8_0}}};
  for (const auto& named : cases) {
    ops::LayerCheck layer = named.second;
    layer.dtype = dtype;
    report.check(fmt::format("{}, {}", c10::getDtypeNames(dtype).first, named.first),
                 [&] { return ops::compare_with_cpu(gpu, layer); });
  }
}

void check_unless_disabled(CheckReport& report, const char* name, const ops::Fusion& fusion, const at::TensorOptions& options) {
  const std::string label = fmt::format("{}, fused {}", c10::getDtypeNames(options.dtype().toScalarType()).first, name);
  if (ops::is_kernel_disabled(fusion.name)) {
    report.print(fmt::format("  {:<6} {}", "off", label));
    return;
  }
  report.check(label, [&] { return ops::check_fusion(fusion, options); });
}

void check_fusions(CheckReport& report, at::Device gpu, at::ScalarType dtype) {
  for (const ops::Fusion* fusion : {&ops::kSwigluFusion, &ops::kDropoutFusion, &ops::kDequantizeFusion, &ops::kDecodeFusion}) {
    check_unless_disabled(report, fusion->name, *fusion, at::TensorOptions(dtype).device(gpu));
  }
}

void check_caches(CheckReport& report, at::Device gpu, at::ScalarType dtype) {
  for (const std::int64_t window : {0, 100}) {
    const ops::LayerCheck cache{.dtype = dtype, .seq_len = 700, .head_dim = 128, .window = window};
    const auto name = [&](const char* kind) {
      return fmt::format("{}, {} attention{}", c10::getDtypeNames(dtype).first, kind, window > 0 ? ", window" : "");
    };
    report.check(name("cached"), [&] { return ops::compare_cached_attention(gpu, cache); });
    report.check(name("paged"), [&] { return ops::compare_paged_attention(gpu, cache); });
  }
}

// Weights may be bf16 even on a GPU without bf16 matmuls.
void check_optimizer(CheckReport& report, at::Device gpu) {
  report.check("bfloat16, stochastic rounding", [&] { return ops::compare_stochastic_rounding(gpu); });
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    check_unless_disabled(report, "AdamW8bit", ops::kAdamWFusion, at::TensorOptions(dtype).device(gpu));
  }
}

void check_training(CheckReport& report, at::Device gpu) {
  for (const std::string family : {"llama3", "gpt2"}) {
    const at::Tensor expected = training_losses(at::kCPU, family, "float32");
    for (const std::string_view precision : {"float32", "auto"}) {
      report.check(fmt::format("{}, {}", precision, family),
                   [&] { return difference("the loss", training_losses(gpu, family, precision), expected, 1e-2); });
    }
  }
}

// Each collective runs on the GPU and, through Gloo, on the CPU. The values are small integers, so sums are exact.
void check_collectives(CheckReport& report, ProcessGroup& group, at::Device gpu) {
  const int size = group.size(), rank = group.rank();
  const auto compare = [&](const char* name, const std::function<void(at::Tensor&)>& collective) {
    report.check(name, [&] {
      at::Tensor expected = at::arange(((3 * size) + 1) * 64, at::kFloat).view({-1, 64}).remainder(101) + rank;
      at::Tensor found = expected.to(gpu);
      collective(found);
      collective(expected);
      return difference("the result", found, expected, 0);
    });
  };
  compare("all-reduce", [&](at::Tensor& x) { group.all_reduce(x, ReduceOp::kSum); });
  compare("broadcast", [&](at::Tensor& x) { group.broadcast(x, size - 1); });
  compare("all-gather", [&](at::Tensor& x) { group.all_gather({x}).wait(); });
  compare("reduce-scatter", [&](at::Tensor& x) { group.reduce_scatter({x}).wait(); });
  compare("all-to-all", [&](at::Tensor& x) {
    x = x.narrow(0, 0, size);
    group.all_to_all(x.unbind(), x.clone().unbind()).wait();
  });
  compare("send and receive", [&](at::Tensor& x) {
    std::set<Channel> ring;
    for (int from = 0; from < size; ++from) {
      ring.insert({.from = from, .to = (from + 1) % size, .tag = 0});
    }
    connect_channels(group, x.device(), ring);
    const at::Tensor sent = x.clone();
    if (rank == 0) {  // a send may block until it is received
      group.send(sent, 1 % size, 0).wait();
    }
    group.recv(x, (rank + size - 1) % size, 0).wait();
    if (rank > 0) {
      group.send(sent, (rank + 1) % size, 0).wait();
    }
  });
}

}  // namespace

std::string describe_gpu_collectives() {
  const std::string no_nccl = why_no_nccl();
  return no_nccl.empty() ? "NCCL" : "Gloo through host memory: " + no_nccl;
}

void report_gpu() {
  if (ops::gpu_count() == 0) {
    if (const std::string problem = driver_problem(); !problem.empty()) {
      fail("{}", problem);
    }
    fail("libtorch finds no GPU: it needs its CUDA build, an NVIDIA driver, and a GPU that CUDA_VISIBLE_DEVICES does not hide");
  }
  const World world({});
  const at::Device of_rank(at::kCUDA, static_cast<at::DeviceIndex>(world.local_rank() % ops::gpu_count()));
  const at::Device gpu = world.device().is_cuda() ? world.device() : of_rank;
  CheckReport report(world.rank());
  describe_gpu(report, gpu);
  report.print("relative differences from the CPU: each fusion, one layer forward and backward, and decoding");
  for (const at::ScalarType dtype : usable_dtypes(gpu)) {
    check_fusions(report, gpu, dtype);
    check_layers(report, gpu, dtype);
    check_caches(report, gpu, dtype);
  }
  check_optimizer(report, gpu);
  report.print("20 steps with AdamW");
  check_training(report, gpu);
  world.wait_for_all();
  if (world.size() > 1 && world.device().is_cuda()) {
    report.print(fmt::format("collectives over {} ranks", world.size()));
    check_collectives(report, world.group(), gpu);
  } else if (world.size() > 1) {
    report.check("collectives", []() -> Difference { fail("not checked, because a rank has no working GPU of its own"); });
  }
  const std::int64_t failures = all_reduce(world.group(), std::int64_t{report.failures()}, ReduceOp::kSum);
  if (failures > 0) {
    fail("{} checks failed. Please send in the report above; job.device=cpu avoids the GPU", failures);
  }
  report.print("all checks passed");
  if (world.rank() == 0) {
    report.print(time_finetuning(gpu));
  }
  world.wait_for_all();
}

}  // namespace rhea::cli
