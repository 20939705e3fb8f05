#include "rhea/metrics/meters.h"

#include <fmt/format.h>

#include <algorithm>
#include <regex>
#include <string>
#include <utility>

namespace rhea {

void ThroughputMeter::add_step(std::int64_t tokens, double data_wait_seconds) {
  ++window_.steps;
  window_.tokens += tokens;
  window_.data_wait_seconds += data_wait_seconds;
}

ThroughputWindow ThroughputMeter::take_window(double now) {
  ThroughputWindow window = window_;
  window.seconds = std::max(0.0, now - window_start_ - excluded_);
  window_ = {};
  window_start_ = now;
  excluded_ = 0.0;
  return window;
}

std::optional<double> peak_flops(std::string_view device_name) {
  // Patterns for the device's name; the first match counts. Of the MI250X a process sees one of two dies.
  // GeForce rates are those with fp32 accumulation, and do not hold for Ti, Super and laptop variants.
  static constexpr std::pair<const char*, double> kDevices[] = {
      {"A100", 312e12},     {"H100.*NVL", 835e12},  {"H100.*PCIe", 756e12},  {"H100", 989e12},        {"H200", 989e12},
      {"H20", 148e12},      {"B200", 2.25e15},      {"L40S", 362e12},        {"MI250X", 191.5e12},    {"MI300X", 1300e12},
      {"MI355X", 2500e12},  {"T4", 65e12},          {"L4", 121e12},          {"A10", 125e12},         {"RTX 3080$", 59.5e12},
      {"RTX 3090$", 71e12}, {"RTX 4080$", 97.5e12}, {"RTX 4090$", 165.2e12}, {"RTX 5080$", 112.6e12}, {"RTX 5090$", 209.5e12},
  };
  for (const auto& [device, flops] : kDevices) {
    // Whole words only: "H20" is not in "NVIDIA H200".
    if (std::regex_search(std::string(device_name), std::regex(fmt::format("\\b{}\\b", device)))) {
      return flops;
    }
  }
  return std::nullopt;
}

PeakFlops::PeakFlops(std::function<double()> measure) : measure_(std::move(measure)), peak_(measure_()) {}

void PeakFlops::measure_if_due(double seconds, double reached) {
  const double due = reached > peak_ ? measured_at_ + 1 : std::max(2.0, 4 * measured_at_);
  if (peak_ > 0 && seconds >= due) {
    peak_ = std::max(peak_, measure_());
    measured_at_ = seconds;
  }
}

double PeakFlops::utilization(double flops_per_second) const {
  return peak_ > 0.0 ? flops_per_second / peak_ : -1.0;
}

}  // namespace rhea
