#include "rhea/train/profiler.h"

#include "rhea/core/error.h"
#include "rhea/core/log_details.h"
#include "rhea/metrics/work_table.h"
#include "rhea/ops/kineto.h"
#include "rhea/ops/peak_speed.h"

#include <c10/core/impl/VirtualGuardImpl.h>

#include <cstdlib>
#include <utility>

namespace rhea {
namespace {

std::function<void()> waiting_for(c10::Device device) {
  if (device.is_cpu()) {
    return {};
  }
  return [device] { c10::impl::VirtualGuardImpl(device.type()).synchronizeDevice(device.index()); };
}

}  // namespace

Profiler::Profiler(ProfilerOptions options, int rank, c10::Device device)
    : options_(std::move(options)), rank_(rank), device_(device), meter_(waiting_for(device)) {
  if (options_.enabled && options_.warmup + options_.active > options_.every) {
    fail_usage("profiling: profiler_warmup = {} and profiler_active = {} together are more steps than profile_freq = {}",
               options_.warmup, options_.active, options_.every);
  }
  if (options_.enabled) {
    // Kineto writes a line to standard error at each start and stop; whoever wants them sets the level.
    setenv("KINETO_LOG_LEVEL", "99", /*overwrite=*/0);
  }
}

Profiler::~Profiler() {
  if (running_) {
    ops::discard_kineto_trace();
  }
}

void Profiler::begin_step(std::int64_t step) {
  begin_trace(step);
  // The first step makes buffers and reads files for the first time.
  if (options_.summary && rank_ == 0 && !std::exchange(is_first_, false)) {
    recording_.emplace(&meter_);
  }
}

void Profiler::end_step(std::int64_t step) {
  if (recording_) {
    recording_.reset();
    totals_ = meter_.totals();
    ++steps_;
  }
  end_trace(step);
}

void Profiler::finish(c10::ScalarType dtype) {
  if (!options_.summary || rank_ != 0) {
    return;
  }
  if (steps_ == 0) {
    log_info("no summary of where the time went: the first step of a run is left out, and this one had no other");
    return;
  }
  const MachineLimits limits{ops::measure_gemm_peak(device_, dtype), ops::measure_memory_bandwidth(device_)};
  print_unwrapped(
      fmt::format("where a step's time went, mean of {} steps; limits: {:.0f} GFLOP/s in matmuls of {}, {:.1f} GB/s of memory\n"
                  "{}",
                  steps_, limits.flops_per_second / 1e9, c10::toString(dtype), limits.bytes_per_second / 1e9,
                  work_table(totals_, steps_, limits)));
}

void Profiler::begin_trace(std::int64_t step) {
  if (!options_.enabled) {
    return;
  }
  // How many steps, this one included, are left to the end of the stretch.
  const std::int64_t left = options_.every - (step - 1) % options_.every;
  if (left == options_.active && running_) {
    ops::discard_kineto_trace();  // the warm-up's events are thrown away
    running_ = false;
  }
  if (!running_ && left <= options_.active + options_.warmup) {
    ops::start_kineto_trace();
    running_ = true;
  }
}

void Profiler::end_trace(std::int64_t step) {
  if (!running_ || step % options_.every != 0) {
    return;
  }
  running_ = false;
  const auto folder = options_.folder / fmt::format("iteration_{}", step);
  const auto path = folder / fmt::format("rank{}_trace.json", rank_);
  ops::save_kineto_trace(path);
  log_info("profiler trace of the last {} steps: {}", options_.active, path.string());
}

}  // namespace rhea
