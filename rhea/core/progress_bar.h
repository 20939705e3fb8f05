// One status line at the bottom of a terminal that rewrites itself while log lines scroll above it.
//
// Nothing can be left broken: the cursor is never hidden and no mode of the terminal is changed; each change is a single
// write of a whole line; log lines (rhea/core/log.h) take the bar away and bring it back. A killed program leaves one line.
#pragma once

#include <deque>
#include <mutex>
#include <string>
#include <string_view>

namespace rhea {

// Columns of the terminal, 80 if it does not say.
int terminal_width(int descriptor);

// Seconds; below 0: not known.
struct TimeRange {
  double least = -1.0;
  double most = -1.0;
};

// One line of at most `width` columns, without an end of line:
// " 42% ████▏      420/1000  loss 2.7475  2,330 tok/s  ETA 1:02:03". `share` of the work is done, 0 to 1; `text` says more. A
// narrow line loses the bar first, then its middle. A range of times reads "ETA 1:02-9:40".
std::string progress_line(double share, std::string_view text, TimeRange time_left, int width);

// 3723 as "1:02:03", 62 as "1:02", 200000 as "2d 7:33:20"; "--:--" when below 0 or not finite.
std::string clock_text(double seconds);

// Time that is left, from the median pace of the last steps: a slow first step or a pause to save does not spoil it.
class TimeLeft {
 public:
  // `share` of the work is done at time `now` (any clock, seconds).
  void update(double share, double now);
  // Below 0: not known yet.
  double seconds(double share) const;
  // Seconds per unit of `share`; below 0: not known yet.
  double pace() const;

 private:
  double last_share_ = -1.0;  // below 0: none yet
  double last_now_ = 0.0;
  std::deque<double> seconds_per_share_;
};

class ProgressBar {
 public:
  // Draws on `descriptor`, which is standard error for programs, where log lines go too. Several bars share the line:
  // after a log line, the last one made is seen.
  explicit ProgressBar(int descriptor);
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;
  ~ProgressBar();  // clears the line

  // Shows progress_line() at time `now` (seconds, any clock). Redraws ten times a second at most, so it may be called for every
  // step. From one thread, while any may log.
  void update(double share, std::string_view text, double now);
  // The same with the caller's estimate of the time left.
  void show(double share, std::string_view text, TimeRange time_left, double now);

 private:
  void write_line(const std::string& line) const;
  const int descriptor_;
  std::mutex mutex_;  // held while another's line is being written, too
  TimeLeft time_left_;
  std::string text_;
  double drawn_at_ = 0.0;
  bool drawn_ = false;
};

}  // namespace rhea
