#include "rhea/eval/scores/metric_text.h"

#include "rhea/eval/scores/results.h"

#include <fmt/format.h>

#include <cmath>

namespace rhea {
namespace {

std::string with_uncertainty(const std::string& value, const std::string& uncertainty) {
  return uncertainty.empty() ? value : value + " " + uncertainty;
}

}  // namespace

std::string uncertainty_text(const std::optional<Interval>& interval, double error, bool is_fraction) {
  if (!interval) {
    return std::isnan(error) ? "" : fmt::format("± {:.2g}", error);
  }
  return is_fraction ? fmt::format("[{:.1f}, {:.1f}]", 100 * interval->low, 100 * interval->high)
                     : fmt::format("[{:.3f}, {:.3f}]", interval->low, interval->high);
}

std::string uncertainty_text(const Metric& metric) {
  return uncertainty_text(metric.interval(), metric.standard_error(), metric.is_fraction);
}

std::string number_text(const Metric& metric) {
  return metric.is_fraction ? fmt::format("{:.1f} %", 100 * metric.value) : fmt::format("{:#.5g}", metric.value);
}

std::string value_text(const Metric& metric) {
  const std::string value = number_text(metric);
  const std::optional<std::int64_t> count = metric.count();
  return count ? fmt::format("{} ({}/{})", value, *count, metric.deviations.size()) : value;
}

std::string difference_text(const Metric& metric, const Difference& difference) {
  const std::string value =
      metric.is_fraction ? fmt::format("{:+.1f} points", 100 * difference.value) : fmt::format("{:+.4g}", difference.value);
  return with_uncertainty(value, uncertainty_text(difference.interval, difference.standard_error, metric.is_fraction));
}

std::string metric_text(const Metric& metric) {
  return with_uncertainty(value_text(metric), uncertainty_text(metric));
}

}  // namespace rhea
