#include "rhea/ops/peak_speed.h"

#include "rhea/core/clock.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/Parallel.h>
#include <ATen/ops/full.h>

#include <algorithm>
#include <limits>
#include <vector>

namespace rhea::ops {
namespace {

// Returns a function that runs one matmul [rows, n] x [n, n] and waits for the device.
std::function<void()> timed_matmul(c10::Device device, c10::ScalarType dtype, std::int64_t rows, std::int64_t n) {
  const at::Tensor a = at::full({rows, n}, 0.5, at::TensorOptions(dtype).device(device));
  const at::Tensor b = at::full({n, n}, 0.25, at::TensorOptions(dtype).device(device));
  return [a, b, dtype] { multiply(a, b, dtype).select(0, 0).select(0, 0).item<double>(); };
}

double matmul_flops(std::int64_t rows, std::int64_t n) {
  return 2.0 * static_cast<double>(rows * n * n);
}

std::vector<TimedRun> repeat_for(double seconds, const std::function<void()>& run) {
  std::vector<TimedRun> runs;
  const double start = monotonic_seconds();
  for (double now = start; now < start + seconds; now = runs.back().end) {
    run();
    runs.push_back({.begin = now, .end = monotonic_seconds()});
  }
  return runs;
}

// Timing threads one by one would overstate the peak: a thread runs twice as fast while its SMT sibling is idle.
double cpu_peak(double flops_per_run, const std::function<void()>& run) {
  constexpr double kSeconds = 0.025, kWindow = 0.002;
  std::vector<std::vector<TimedRun>> of_threads(at::get_num_threads());
  at::parallel_for(0, std::ssize(of_threads), 1,
                   [&](std::int64_t thread, std::int64_t /*end*/) { of_threads[thread] = repeat_for(kSeconds, run); });
  std::vector<TimedRun> runs;
  for (const std::vector<TimedRun>& of_thread : of_threads) {
    runs.insert(runs.end(), of_thread.begin(), of_thread.end());
  }
  return flops_per_run * best_joint_rate(runs, kWindow);
}

}  // namespace

double best_joint_rate(std::span<const TimedRun> runs, double window) {
  constexpr int kMostWindows = 512;  // many threads make many runs
  double best = 0;
  for (std::size_t i = 0; i < runs.size(); i += 1 + runs.size() / kMostWindows) {
    const double begin = runs[i].begin, end = begin + window;
    double done = 0;
    for (const TimedRun& run : runs) {
      const double overlap = std::min(end, run.end) - std::max(begin, run.begin);
      done += overlap > 0 ? overlap / (run.end - run.begin) : 0;
    }
    best = std::max(best, done / window);
  }
  return best;
}

double best_speed(double work, int tries, const std::function<void()>& run, const std::function<double()>& seconds) {
  double best = std::numeric_limits<double>::infinity();
  for (int i = 0; i < tries; ++i) {
    const double start = seconds();
    run();
    best = std::min(best, seconds() - start);
  }
  return work / best;
}

double measure_gemm_peak(c10::Device device, c10::ScalarType dtype) {
  if (device.is_cpu()) {
    constexpr std::int64_t kRows = 512, kWidth = 256;  // stays in L2, and takes a fraction of a millisecond
    return cpu_peak(matmul_flops(kRows, kWidth), timed_matmul(device, dtype, kRows, kWidth));
  }
  constexpr std::int64_t kSide = 4096;
  return best_speed(matmul_flops(kSide, kSide), /*tries=*/8, timed_matmul(device, dtype, kSide, kSide), monotonic_seconds);
}

double measure_integer_gemm_peak(MatmulFormat format) {
  constexpr std::int64_t kRows = 1536, kSize = 512;  // enough rows to amortize quantizing the weight
  const at::Tensor a = at::full({kRows, kSize}, 0.5F, at::kFloat);
  Weight weight(at::full({kSize, kSize}, 0.25F, at::kFloat));
  weight.formats.forward = format;
  return cpu_peak(matmul_flops(kRows, kSize), [&] { multiply_by_transposed(a, weight, at::kFloat); });
}

double measure_memory_bandwidth(c10::Device device) {
  constexpr std::int64_t kElements = std::int64_t{32} << 20;
  const auto options = at::TensorOptions(at::kFloat).device(device);
  const at::Tensor a = at::full({kElements}, 0, options), b = at::full({kElements}, 1, options);
  const auto add = [&] {
    a.add_(b, 0.5);
    a[0].item<float>();  // waits for the device
  };
  return best_speed(3.0 * sizeof(float) * kElements, /*tries=*/6, add, monotonic_seconds);
}

}  // namespace rhea::ops
