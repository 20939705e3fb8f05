// What this machine reaches: the yardsticks of MFU, where no data sheet applies, and of operations that are bound by memory.
#pragma once

#include "rhea/ops/matmul_format.h"

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

#include <functional>
#include <span>

namespace rhea::ops {

// Returns the FLOP/s of matmuls with the present number of threads. On a CPU, all threads multiply for 25 ms, and their best 2 ms
// together count. Other processes can lower the result but not raise it, so keep the best of several calls. bf16 on a CPU without
// bf16 arithmetic is measured in fp32, which is how our ops compute it there.
double measure_gemm_peak(c10::Device device, c10::ScalarType dtype);

// The same for the integer matmuls of frozen weights, on the CPU.
double measure_integer_gemm_peak(MatmulFormat format);

// Bytes a second of the best of a few a += 0.5 b over fp32 arrays far larger than caches, with the present number of threads: 12
// bytes an element, two read and one written. In place, unlike McCalpin's STREAM triad, whose target is also read by processors
// before they write it. Takes 256 MiB for a moment.
double measure_memory_bandwidth(c10::Device device);

// Work a second in the fastest of `tries` runs; `seconds` is the clock.
double best_speed(double work, int tries, const std::function<void()>& run, const std::function<double()>& seconds);

struct TimedRun {
  double begin, end;  // seconds of one clock
};
// Returns how many runs per second all threads together complete in their best `window` seconds. Partial runs count in part.
double best_joint_rate(std::span<const TimedRun> runs, double window);

}  // namespace rhea::ops
