#include "rhea/eval/scores/metric_text.h"

#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/results.h"

#include <fmt/format.h>

#include <cmath>

namespace rhea {
namespace {

std::string with_uncertainty(const std::string& value, const std::string& uncertainty) {
  return uncertainty.empty() ? value : value + " " + uncertainty;
}

}  // namespace

bool is_shown_in_percent(const Metric& metric) {
  return metric.is_fraction || (!metric.direction && traits_of(metric.name).is_in_percent);
}

std::string uncertainty_text(const std::optional<Interval>& interval, double error, bool is_fraction) {
  if (!interval && is_fraction && !std::isnan(error)) {
    return fmt::format("± {:.1f}", 100 * error);
  }
  if (!interval) {
    return std::isnan(error) ? "" : fmt::format("± {:.2g}", error);
  }
  return is_fraction ? fmt::format("[{:.1f}, {:.1f}]", 100 * interval->low, 100 * interval->high)
                     : fmt::format("[{:.3f}, {:.3f}]", interval->low, interval->high);
}

std::string uncertainty_text(const Metric& metric) {
  return uncertainty_text(metric.interval(), metric.standard_error(), is_shown_in_percent(metric));
}

std::string number_text(const Metric& metric) {
  return is_shown_in_percent(metric) ? fmt::format("{:.1f} %", 100 * metric.value) : fmt::format("{:#.5g}", metric.value);
}

std::string value_text(const Metric& metric) {
  const std::string value = number_text(metric);
  const std::optional<std::int64_t> count = metric.count();
  return count ? fmt::format("{} ({}/{})", value, *count, metric.deviations.size()) : value;
}

std::string difference_text(const Metric& metric, const Difference& difference) {
  const std::string value = is_shown_in_percent(metric) ? fmt::format("{:+.1f} points", 100 * difference.value)
                                                        : fmt::format("{:+.4g}", difference.value);
  return with_uncertainty(value, uncertainty_text(difference.interval, difference.standard_error, is_shown_in_percent(metric)));
}

std::string metric_text(const Metric& metric) {
  return with_uncertainty(value_text(metric), uncertainty_text(metric));
}

}  // namespace rhea
