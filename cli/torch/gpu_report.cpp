#include "cli/torch/gpu_report.h"

#include "cli/torch/gpu_training.h"
#include "rhea/core/error.h"
#include "rhea/distributed/choose_device.h"
#include "rhea/distributed/native_group.h"
#include "rhea/distributed/nccl.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/distributed/world.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/self_check.h"
#include "rhea/train/memory/device_memory.h"

#include <ATen/TensorOperators.h>
#include <ATen/detail/CUDAHooksInterface.h>
#include <ATen/ops/arange.h>
#include <torch/headeronly/version.h>

#include <cstdio>
#include <fstream>
#include <functional>
#include <vector>

namespace rhea::cli {
namespace {

using ops::Difference;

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

void check_fusions(CheckReport& report, at::Device gpu, at::ScalarType dtype) {
  for (const ops::Fusion* fusion : {&ops::kSwigluFusion, &ops::kDropoutFusion, &ops::kDequantizeFusion}) {
    report.check(fmt::format("{}, fused {}", c10::getDtypeNames(dtype).first, fusion->name),
                 [&] { return ops::check_fusion(*fusion, at::TensorOptions(dtype).device(gpu)); });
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
    Pending arriving = group.recv(x, (rank + size - 1) % size, 0);
    group.send(sent, (rank + 1) % size, 0).wait();
    arriving.wait();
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
  const at::Device gpu(at::kCUDA, static_cast<at::DeviceIndex>(world.local_rank() % ops::gpu_count()));
  CheckReport report(world.rank());
  describe_gpu(report, gpu);
  report.print("relative differences from the CPU: each fusion, one layer forward and backward, and decoding");
  for (const at::ScalarType dtype : usable_dtypes(gpu)) {
    check_fusions(report, gpu, dtype);
    check_layers(report, gpu, dtype);
    check_caches(report, gpu, dtype);
  }
  report.print("20 steps with AdamW");
  check_training(report, gpu);
  world.wait_for_all();
  if (world.size() > 1 && world.device().is_cuda()) {
    report.print(fmt::format("collectives over {} ranks", world.size()));
    check_collectives(report, world.group(), gpu);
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
