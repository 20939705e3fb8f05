#include "rhea/hub/progress.h"

#include "rhea/core/clock.h"
#include "rhea/core/log.h"

#include <unistd.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

constexpr double kSecondsBetweenLines = 30.0, kSecondsBetweenDraws = 0.1;

}  // namespace

std::string bytes_text(std::uint64_t bytes) {
  constexpr std::array<const char*, 5> kUnits = {"bytes", "kB", "MB", "GB", "TB"};
  auto number = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; number >= 999.5 && unit + 1 < kUnits.size(); ++unit) {
    number /= 1000.0;
  }
  return fmt::format("{:.{}f} {}", number, unit > 0 && number < 9.95 ? 1 : 0, kUnits[unit]);
}

DownloadProgress::DownloadProgress(std::uint64_t total)
    : total_(std::max<std::uint64_t>(total, 1)), began_(monotonic_seconds()), said_(began_) {
  if (log_rank() == 0 && isatty(STDERR_FILENO) != 0) {
    bar_.emplace(STDERR_FILENO);
  }
}

void DownloadProgress::add(std::int64_t bytes) {
  done_ += bytes;
  const double time = monotonic_seconds();
  if (total_ == 0 || time - said_ < (bar_ ? kSecondsBetweenDraws : kSecondsBetweenLines)) {
    return;
  }
  said_ = time;
  const double done = std::max(0.0, static_cast<double>(done_)), share = done / static_cast<double>(total_);
  const double speed = done / std::max(time - began_, 1e-3);
  const std::string text = fmt::format("{} of {}  {}/s", bytes_text(static_cast<std::uint64_t>(done)), bytes_text(total_),
                                       bytes_text(static_cast<std::uint64_t>(speed)));
  if (bar_) {
    bar_->update(share, text, time);
    return;
  }
  log_info("downloading: {:.0f}%  {}  {} left", 100.0 * share, text, clock_text((static_cast<double>(total_) - done) / speed));
}

}  // namespace rhea
