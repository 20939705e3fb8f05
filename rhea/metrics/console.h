// The console line of a logged step, in torchtitan's order of fields and widths, so that scripts made for it can read ours.
#pragma once

#include "rhea/metrics/count_names.h"
#include "rhea/metrics/step_metrics.h"

#include <cstdint>
#include <string>

namespace rhea {

// "step: 10  loss:  2.74753  grad_norm:  0.5321  memory:  0.81GiB(5.20%)  tps: 2,330  tflops: 0.12  mfu: 61.50%"
//
// An unknown MFU is "n/a". Ends with "  skipped: 2" once steps were skipped. With colour each field has its own.
// `is_short` leaves out tflops and the fraction of the memory, to fit a terminal.
std::string console_line(const StepMetrics& metrics, bool colour, bool is_short = false, const CountNames& names = kTokenNames);

// "validate step: 10  loss:  2.7465  memory:  0.81GiB(5.20%)  tps: 7,120"
std::string console_line(const ValidationMetrics& metrics, bool colour, const CountNames& names = kTokenNames);

// 1234567 as "1,234,567"; digits after the point as asked for. NaN and infinity as "nan" and "inf".
std::string decimal_with_thousands(double value, int digits = 0);

struct ProgressStatus {
  std::int64_t step = 0;
  std::int64_t total_steps = 0;  // 0: the run ends by another limit (tokens, time)
  double loss = 0.0;             // of the last logged step; NaN: none yet
  double tokens_per_second = 0.0;
  bool may_end_earlier = false;  // than total_steps
};

// "420/1000  loss 2.7475  2,330 tok/s", for the progress bar (rhea/core/progress_bar.h).
std::string progress_text(const ProgressStatus& status, const CountNames& names = kTokenNames);

}  // namespace rhea
