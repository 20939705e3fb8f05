// Where time goes: a summary of all steps, and traces of chosen ones from libtorch's profiler, in the format that
// chrome://tracing and Perfetto open.
#pragma once

#include "rhea/core/work_meter.h"

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

#include <cstdint>
#include <filesystem>
#include <optional>

namespace rhea {

struct ProfilerOptions {
  bool summary = false;          // of rank 0
  bool enabled = false;          // traces
  std::filesystem::path folder;  // traces go to folder/iteration_N/rankR_trace.json
  std::int64_t every = 10;       // the last step of each traced stretch is a multiple of this
  std::int64_t warmup = 3;       // steps recorded and thrown away before each stretch, so that buffers are warm
  std::int64_t active = 1;       // steps in each trace
};

class Profiler {
 public:
  // Throws UsageError when warmup + active steps do not fit into `every`.
  Profiler(ProfilerOptions options, int rank, c10::Device device);
  ~Profiler();
  Profiler(const Profiler&) = delete;
  Profiler& operator=(const Profiler&) = delete;

  // Before and after step number `step` (the first is 1).
  void begin_step(std::int64_t step);
  void end_step(std::int64_t step);

  // Prints the summary, if it is wanted: the first step of the run is left out. dtype: what the model computed in. Measures what
  // the machine gives, which takes a second.
  void finish(c10::ScalarType dtype);

 private:
  void begin_trace(std::int64_t step);
  void end_trace(std::int64_t step);

  ProfilerOptions options_;
  int rank_;
  c10::Device device_;
  WorkMeter meter_;
  std::optional<WorkRecording> recording_;
  WorkTotals totals_{};     // of the steps that were recorded to their end
  std::int64_t steps_ = 0;  // of these
  bool is_first_ = true;
  bool running_ = false;
};

}  // namespace rhea
