#include "rhea/metrics/work_table.h"

#include <fmt/format.h>

namespace rhea {
namespace {

std::string rate(double amount, double seconds, double limit, const char* unit) {
  const double per_second = amount / seconds;
  const std::string share = limit > 0 ? fmt::format("  {:3.0f} % of the limit", 100 * per_second / limit) : "";
  return fmt::format("  {:8.1f} {}{}", per_second / 1e9, unit, share);
}

std::string row(std::string_view name, double seconds, double whole, std::int64_t steps) {
  return fmt::format("  {:13}  {:10.2f} ms  {:5.1f} %", name, 1e3 * seconds / static_cast<double>(steps),
                     whole > 0 ? 100 * seconds / whole : 0.0);
}

}  // namespace

std::string work_table(const WorkTotals& totals, std::int64_t steps, const MachineLimits& limits) {
  double whole = 0;
  for (const WorkTotal& total : totals) {
    whole += total.seconds;
  }
  std::string table;
  for (int i = 0; i < kNumWorks; ++i) {
    const auto work = static_cast<Work>(i);
    const WorkTotal& total = total_of(totals, work);
    if (total.seconds <= 0) {
      continue;
    }
    table += row(name_of(work), total.seconds, whole, steps);
    if (total.amount.flops > 0) {
      table += rate(total.amount.flops, total.seconds, limits.flops_per_second, "GFLOP/s");
    } else if (total.amount.bytes > 0) {
      // Networks have limits of their own.
      const double limit = work == Work::kCommunication ? 0 : limits.bytes_per_second;
      table += rate(total.amount.bytes, total.seconds, limit, "GB/s   ");
    }
    table += '\n';
  }
  return table + row("a step", whole, whole, steps) + "\n";
}

}  // namespace rhea
