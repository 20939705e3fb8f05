// How fast training is: its throughput, and the share of the device's peak that the model reaches (MFU; Chowdhery et al., "PaLM",
// 2022, appendix B).
#pragma once

#include "rhea/core/clock.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

namespace rhea {

struct ThroughputWindow {
  std::int64_t steps = 0;
  std::int64_t tokens = 0;
  double seconds = 0.0;            // training only: what was excluded is not in it
  double data_wait_seconds = 0.0;  // the sum over the window
  double flops = 0.0;              // executed by the model

  double flops_per_second() const { return seconds > 0.0 ? flops / seconds : 0.0; }
  double tokens_per_second() const { return seconds > 0.0 ? static_cast<double>(tokens) / seconds : 0.0; }
  double step_seconds() const { return steps > 0 ? seconds / static_cast<double>(steps) : 0.0; }
  double step_data_wait_seconds() const { return steps > 0 ? data_wait_seconds / static_cast<double>(steps) : 0.0; }
};

// Throughput over the steps between two log lines: tokens, time and waiting all belong to the same steps.
//
//   ThroughputMeter meter(monotonic_seconds());
//   ... each step: meter.add_step(tokens, waited);
//   ... after validation or anything else that is not training: meter.exclude(seconds);
//   ... when logging: const ThroughputWindow window = meter.take_window(monotonic_seconds());
//
// Times are given by the caller: seconds of one clock.
class ThroughputMeter {
 public:
  explicit ThroughputMeter(double now) : window_start_(now) {}

  void add_step(std::int64_t tokens, double data_wait_seconds);
  void add_flops(double flops) { window_.flops += flops; }
  void exclude(double seconds) { excluded_ += seconds; }

  // The window's figures; a new one starts. Divided by the steps really made in it, so the first line is right too.
  ThroughputWindow take_window(double now);

 private:
  ThroughputWindow window_;
  double window_start_;
  double excluded_ = 0.0;
};

// Dense bf16 FLOP/s from the vendor's data sheet, found by the driver's name of the device ("NVIDIA H100 PCIe").
// Nothing for other devices: a CPU's peak is measured, and a guess would make the MFU wrong.
std::optional<double> peak_flops(std::string_view device_name);

// The peak of one device: the best of its measurements, since a disturbance can only lower one. It never depends on the speed of
// training.
class PeakFlops {
 public:
  // `measure` returns FLOP/s, below 0 if they are not known. Called now, and by measure_if_due().
  explicit PeakFlops(std::function<double()> measure);

  // Measures again once `seconds` have passed since construction: after 2, then after four times as many as at the last
  // measurement. A run that starts on a busy machine thus finds the peak later, at little cost. Also measures again if training
  // reaches more FLOP/s than the peak, at most once a second.
  void measure_if_due(double seconds, double reached);

  // FLOP/s; below 0: not known.
  double value() const { return peak_; }

  // Returns these FLOP/s divided by the peak, without clamping. Below 0: not known.
  double utilization(double flops_per_second) const;

 private:
  std::function<double()> measure_;
  double peak_;
  double measured_at_ = 0.0;  // seconds
};

}  // namespace rhea
