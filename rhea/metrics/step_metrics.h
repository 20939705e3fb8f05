// The metrics of a logged step and of a validation pass. Rank 0 fills them in; console, metrics.jsonl and TensorBoard show them.
#pragma once

#include <cmath>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

// The largest finite value of some steps.
struct Peak {
  double value = 0;
  std::int64_t step = 0;  // 0: there is none

  void add(double next, std::int64_t next_step) {
    if (std::isfinite(next) && (step == 0 || next > value)) {
      *this = {.value = next, .step = next_step};
    }
  }
};

// What a scaling law needs beside the loss.
struct Scale {
  std::int64_t parameters = 0;  // 0: not known, and neither is written
  double flops = 0;             // since the start of the run
};

// "The window" is the steps since the last logged one (meters.h).
struct StepMetrics {
  std::int64_t step = 0;           // of the update that was just made; the first is 1
  double loss = 0.0;               // nats a token, mean over all valid labels of this step and all ranks
  double max_loss = 0.0;           // the largest of the ranks' own means
  double grad_norm = 0.0;          // of the whole gradient, before clipping
  double lr = 0.0;                 // the one that this step used
  std::int64_t tokens = 0;         // seen by all ranks since the start of the run
  double tokens_per_second = 0.0;  // per device, over the window
  double tflops = 0.0;             // model FLOP/s per device / 1e12, over the window
  double mfu = -1.0;               // model FLOP/s as a share of the device's peak, not clamped; below 0: not known
  double memory_gib = 0.0;         // peak of the window on this device (CPU: resident memory of the process)
  double memory_share = 0.0;       // the same as a share of the device's memory, 0 to 1
  double step_seconds = 0.0;       // a step's mean duration over the window
  double data_wait_seconds = 0.0;  // of it, a step's mean time spent waiting for data
  double seconds = 0.0;            // training time since the start of the run, all resumes together
  std::int64_t skipped_steps = 0;  // steps without an update since the start of the run
  std::vector<std::pair<std::string, double>> named = {};  // the objective's own metrics
  Peak peak_loss = {};                                     // of the window
  Peak peak_grad_norm = {};
  Scale scale = {};
};

struct ValidationMetrics {
  std::int64_t step = 0;           // updates made before this pass
  double loss = 0.0;               // nats a token, mean over the tokens of the whole set
  std::int64_t tokens = 0;         // valid labels in the pass
  double tokens_per_second = 0.0;  // per device, over the pass
  double memory_gib = 0.0;
  double memory_share = 0.0;
  double seconds = 0.0;  // training time since the start of the run, as in StepMetrics
  std::vector<std::pair<std::string, double>> named = {};
  std::vector<std::pair<std::string, double>> loss_by_dataset = {};  // if validation.path has several
  Scale scale = {};
};

}  // namespace rhea
