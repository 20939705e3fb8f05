#include "rhea/core/progress_bar.h"

#include "rhea/core/log.h"
#include "rhea/core/printable.h"

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <string_view>
#include <vector>

namespace rhea {
namespace {

constexpr double kSecondsBetweenDraws = 0.1;
constexpr std::size_t kRememberedSteps = 51;  // odd: the median is one of them
constexpr int kWidestBar = 40;
constexpr int kNarrowestBar = 8;

std::string blocks(double share, int width) {
  static constexpr std::array<std::string_view, 9> kEighths = {" ", "▏", "▎", "▍", "▌", "▋", "▊", "▉", "█"};
  const int eighths = static_cast<int>(share * width * 8.0);
  std::string bar;
  for (int cell = 0; cell < width; ++cell) {
    bar += kEighths[std::clamp(eighths - 8 * cell, 0, 8)];
  }
  return bar;
}

}  // namespace

int terminal_width(int descriptor) {
  winsize size{};
  return ioctl(descriptor, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 ? 80 : size.ws_col;
}

std::string clock_text(double seconds) {
  constexpr double kLongest = 86400.0 * 9999;
  if (!(seconds >= 0.0) || seconds > kLongest) {
    return "--:--";
  }
  const auto total = static_cast<long>(std::lround(seconds));
  const long days = total / 86400, hours = total / 3600 % 24, minutes = total / 60 % 60, rest = total % 60;
  if (days > 0) {
    return fmt::format("{}d {}:{:02}:{:02}", days, hours, minutes, rest);
  }
  return hours > 0 ? fmt::format("{}:{:02}:{:02}", hours, minutes, rest) : fmt::format("{}:{:02}", minutes, rest);
}

std::string progress_line(double share, std::string_view text, TimeRange time_left, int width) {
  const std::string least = clock_text(time_left.least), most = clock_text(time_left.most);
  share = std::isfinite(share) ? std::clamp(share, 0.0, 1.0) : 0.0;
  const std::string head = fmt::format("{:3}%", static_cast<int>(share * 100.0));
  const std::string tail = fmt::format("{}  ETA {}", text, least == most ? most : least + "-" + most);
  const int bar = std::min(kWidestBar, width - static_cast<int>(head.size() + tail.size()) - 4);
  if (bar < kNarrowestBar) {
    return elide_middle(fmt::format("{}  {}", head, tail), width);
  }
  return fmt::format("{} {}▏ {}", head, blocks(share, bar), tail);
}

void TimeLeft::update(double share, double now) {
  if (!(share > last_share_)) {
    return;  // the time counts to the next step that moves on
  }
  if (last_share_ >= 0.0) {
    seconds_per_share_.push_back((now - last_now_) / (share - last_share_));
  }
  if (seconds_per_share_.size() > kRememberedSteps) {
    seconds_per_share_.pop_front();
  }
  last_share_ = share;
  last_now_ = now;
}

double TimeLeft::seconds(double share) const {
  return seconds_per_share_.empty() ? -1.0 : std::max(0.0, (1.0 - share) * pace());
}

double TimeLeft::pace() const {
  if (seconds_per_share_.empty()) {
    return -1.0;
  }
  std::vector<double> sorted(seconds_per_share_.begin(), seconds_per_share_.end());
  const auto middle = sorted.begin() + static_cast<std::ptrdiff_t>(sorted.size() / 2);
  std::nth_element(sorted.begin(), middle, sorted.end());
  return *middle;
}

ProgressBar::ProgressBar(int descriptor) : descriptor_(descriptor) {
  LogInterruption interruption;
  interruption.context = this;
  // The lock is held from one to the other: nothing may draw while the log line is being written.
  interruption.before = [](void* context) {
    auto* bar = static_cast<ProgressBar*>(context);
    bar->mutex_.lock();
    if (bar->drawn_) {
      bar->write_line("");
    }
  };
  interruption.after = [](void* context) {
    auto* bar = static_cast<ProgressBar*>(context);
    if (bar->drawn_) {
      bar->write_line(bar->text_);
    }
    bar->mutex_.unlock();
  };
  add_log_interruption(interruption);
}

ProgressBar::~ProgressBar() {
  remove_log_interruption(this);
  if (drawn_) {
    write_line("");
  }
}

void ProgressBar::update(double share, std::string_view text, double now) {
  time_left_.update(share, now);
  const double seconds = time_left_.seconds(share);
  show(share, text, {.least = seconds, .most = seconds}, now);
}

void ProgressBar::show(double share, std::string_view text, TimeRange time_left, double now) {
  const std::lock_guard lock(mutex_);
  if (drawn_ && now - drawn_at_ < kSecondsBetweenDraws) {
    return;
  }
  // The last column stays free: a full line makes some terminals scroll.
  text_ = progress_line(share, text, time_left, std::min(terminal_width(descriptor_) - 1, kLineWidth));
  write_line(text_);
  drawn_ = true;
  drawn_at_ = now;
}

void ProgressBar::write_line(const std::string& line) const {
  // A bar that cannot be drawn must not end a run.
  const std::string bytes = "\r" + line + "\033[K";
  while (::write(descriptor_, bytes.data(), bytes.size()) < 0 && errno == EINTR) {
  }
}

}  // namespace rhea
