// rhea-doctor: what libtorch can do here. `rhea doctor` starts it.
#include "cli/torch/gpu_report.h"

#include <rhea/ops/cpu/prepare_cpu.h>
#include <rhea/ops/device/capabilities.h>
#include <rhea/ops/peak_speed.h>
#include <rhea/train/program.h>

#include <ATen/Version.h>
#include <ATen/native/DispatchStub.h>
#include <torch/headeronly/version.h>

#include <cstdio>
#include <string_view>

using namespace rhea;

namespace {

void report() {
  ops::cpu::prepare_cpu();
  std::printf("libtorch\n");
  std::printf("  built with     %s\n", TORCH_VERSION);
  std::printf("  CPU kernels    %s\n", at::get_cpu_capability().c_str());
  std::printf("  threads        %s\n", ops::cpu::describe_threads().c_str());
  const int gpus = ops::gpu_count();
  std::printf("  GPUs           %d\n", gpus);
  std::printf("  between GPUs   %s\n", cli::describe_gpu_collectives().c_str());
  const at::Device device = gpus > 0 ? at::Device(at::kCUDA, 0) : at::Device(at::kCPU);
  std::printf("measured in matmuls on %s\n", device.str().c_str());
  for (const auto& [name, dtype] : {std::pair("float32", at::kFloat), std::pair("bfloat16", at::kBFloat16)}) {
    std::printf("  %-14s %.0f GFLOP/s\n", name, ops::measure_gemm_peak(device, dtype) / 1e9);
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program(argc > 1 && std::string_view(argv[1]) == "--gpu" ? cli::report_gpu : report);
}
