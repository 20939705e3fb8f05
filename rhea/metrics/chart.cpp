#include "rhea/metrics/chart.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

namespace rhea {
namespace {

constexpr double kLargest = 1e300;  // so that a difference of two is finite

// The one of 1, 2, 5 times a power of ten that is nearest by ratio.
double nice_step(double rough) {
  const double power = std::pow(10.0, std::floor(std::log10(rough)));
  const double rest = rough / power;
  return power * (rest < std::sqrt(2.0) ? 1.0 : rest < std::sqrt(10.0) ? 2.0 : rest < std::sqrt(50.0) ? 5.0 : 10.0);
}

std::vector<double> round_numbers(double low, double high, double step) {
  std::vector<double> numbers;
  const double slack = 1e-9 * (high - low);
  const double first = std::ceil((low - slack) / step);
  for (int i = 0; (first + i) * step <= high + slack; ++i) {
    numbers.push_back((first + i) * step + 0.0);  // + 0.0: no negative zero
  }
  return numbers;
}

// What tick labels are divided by, and how that is written: 20k, 2.4M, 3e-4.
std::pair<double, std::string> unit_for(double largest) {
  if (largest < 1e-3 || largest >= 1e13) {
    const double exponent = std::floor(std::log10(largest) + 1e-9);
    return {std::pow(10.0, exponent), fmt::format("e{}", static_cast<int>(exponent))};
  }
  if (largest >= 1e9) {
    return {1e9, "G"};
  }
  if (largest >= 1e6) {
    return {1e6, "M"};
  }
  return largest >= 1e4 ? std::pair(1e3, "k") : std::pair(1.0, "");
}

std::vector<std::string> tick_labels(const std::vector<double>& ticks, double step) {
  const auto [scale, suffix] = unit_for(std::max(std::abs(ticks.front()), std::abs(ticks.back())));
  const int digits = std::clamp(static_cast<int>(-std::floor(std::log10(step / scale) + 1e-9)), 0, 9);
  std::vector<std::string> labels;
  for (const double tick : ticks) {
    labels.push_back(tick == 0.0 ? "0" : fmt::format("{:.{}f}{}", tick / scale, digits, suffix));
  }
  return labels;
}

// The range of one coordinate over all points; empty (low > high) when there is none.
std::pair<double, double> range_of(std::span<const Chart> charts, double Point::* coordinate) {
  double low = std::numeric_limits<double>::infinity();
  double high = -low;
  for (const Chart& chart : charts) {
    for (const Line& line : chart.lines) {
      for (const Point& point : line.points) {
        low = std::min(low, point.*coordinate);
        high = std::max(high, point.*coordinate);
      }
    }
  }
  return {low, high};
}

}  // namespace

Axis make_axis(double low, double high, int wanted) {
  if (!std::isfinite(low) || !std::isfinite(high) || low > high) {
    low = 0.0;
    high = 1.0;
  }
  low = std::clamp(low, -kLargest, kLargest);
  high = std::clamp(high, -kLargest, kLargest);
  const double largest = std::max(std::abs(low), std::abs(high));
  if (high - low <= 1e-9 * largest || high - low < 1e-290) {  // too narrow for ticks that differ
    const double pad = largest < 1e-290 ? 1.0 : 0.05 * largest;
    low -= pad;
    high += pad;
  }
  Axis axis{.low = low, .high = high, .ticks = {}, .labels = {}};
  double step = nice_step((high - low) / std::max(1, wanted));
  axis.ticks = round_numbers(low, high, step);
  while (axis.ticks.size() < 2) {  // one tick does not make a scale
    step = nice_step(step / 2.0);
    axis.ticks = round_numbers(low, high, step);
  }
  axis.labels = tick_labels(axis.ticks, step);
  return axis;
}

Axis x_axis(std::span<const Chart> charts, int wanted) {
  const auto [low, high] = range_of(charts, &Point::x);
  return make_axis(low, high, wanted);
}

Axis y_axis(const Chart& chart, int wanted) {
  auto [low, high] = range_of({&chart, 1}, &Point::y);
  for (const Line& line : chart.lines) {
    for (std::size_t i = 0; i < line.errors.size(); ++i) {
      low = std::min(low, line.points[i].y - line.errors[i]);
      high = std::max(high, line.points[i].y + line.error_above(i));
    }
  }
  const double margin = 0.04 * (high - low);
  return make_axis(low - margin, high + margin, wanted);
}

}  // namespace rhea
