// Metrics and their differences as text. metric_text() itself is in results.h.
#pragma once

#include "rhea/eval/scores/statistics.h"

namespace rhea {

bool is_shown_in_percent(const Metric& metric);

// Returns "42.0 %" or "1.2345".
std::string number_text(const Metric& metric);

// Returns that with the count, if the metric has one.
std::string value_text(const Metric& metric);

// Return the interval if there is one, else the standard error, else nothing.
std::string uncertainty_text(const std::optional<Interval>& interval, double error, bool is_fraction);
std::string uncertainty_text(const Metric& metric);

std::string difference_text(const Metric& metric, const Difference& difference);

}  // namespace rhea
