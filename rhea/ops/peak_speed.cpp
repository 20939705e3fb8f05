#include "rhea/ops/peak_speed.h"

#include "rhea/core/clock.h"
#include "rhea/ops/cpu/int16_gemm.h"
#include "rhea/ops/gemm.h"

#include <ATen/Parallel.h>
#include <ATen/ops/full.h>

#include <time.h>

#include <algorithm>
#include <limits>
#include <numeric>
#include <vector>

namespace rhea::ops {
namespace {

// Those in which another process had this thread's processor do not count.
double thread_seconds() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) + 1e-9 * static_cast<double>(time.tv_nsec);
}

double speed_of_products(c10::Device device, c10::ScalarType dtype, std::int64_t n, const std::function<double()>& seconds) {
  const at::Tensor a = at::full({n, n}, 0.5, at::TensorOptions(dtype).device(device));
  const at::Tensor b = at::full({n, n}, 0.25, at::TensorOptions(dtype).device(device));
  const double flops = 2.0 * static_cast<double>(n) * static_cast<double>(n) * static_cast<double>(n);
  // Reading one element waits for the device.
  return best_speed(flops, /*tries=*/8, [&] { multiply(a, b, dtype).select(0, 0).select(0, 0).item<double>(); }, seconds);
}

double sum_over_threads(const std::function<double()>& measure) {
  std::vector<double> speeds(at::get_num_threads());
  at::parallel_for(0, at::get_num_threads(), 1, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t thread = begin; thread < end; ++thread) {
      speeds[thread] = measure();
    }
  });
  return std::accumulate(speeds.begin(), speeds.end(), 0.0);
}

}  // namespace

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
  if (!device.is_cpu()) {
    return speed_of_products(device, dtype, 4096, monotonic_seconds);
  }
  return sum_over_threads([&] { return speed_of_products(device, dtype, 512, thread_seconds); });
}

double measure_int16_gemm_peak() {
  constexpr std::int64_t kRows = 1536, kSize = 512;  // enough rows to amortize quantizing the weight
  const at::Tensor a = at::full({kRows, kSize}, 0.5F, at::kFloat), weight = at::full({kSize, kSize}, 0.25F, at::kFloat);
  const auto multiply = [&] { cpu::int16_gemm(a, weight, /*transposed=*/true); };
  return sum_over_threads([&] { return best_speed(2.0 * kRows * kSize * kSize, /*tries=*/4, multiply, thread_seconds); });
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
