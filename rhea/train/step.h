// The end of a step: what all ranks agree on, the optimizer's update or the reason why there is none, and the step's entry in
// progress.
#pragma once

#include "rhea/parallel/layout.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

class MixedPrecision;
class Model;
class Optimizer;
class OutlierGuard;
class ProcessGroup;
struct Progress;
struct StepLosses;

// The same numbers on every rank.
struct StepTotals {
  double loss = 0;                  // token mean over the whole step; NaN if the step has no target
  double max_loss = 0;              // the largest token mean of a single rank (ranks without targets do not count)
  double gradient_norm = 0;         // before clipping
  std::int64_t valid_labels = 0;    // 0: the step changes nothing
  std::int64_t tokens = 0;          // targets or not
  std::int64_t diverged_rank = -1;  // a rank whose loss is not finite; -1: none
  double seconds = 0;               // of training so far, on the slowest rank
  bool stop_requested = false;      // of any rank (SIGINT, SIGTERM): all leave the loop after the same step
  std::vector<std::pair<std::string, double>> metrics = {};  // an Objective's, as means over the whole step
};

// All-reduces the loss together with everything else that run_optimizer_step() and advance() need, at no extra collective.
// `seconds` is TrainingClock::seconds().
StepTotals compute_global_losses(const StepLosses& losses, const at::Tensor& gradient_norm, double seconds, const Layout& layout);

// Whether any rank was asked to stop. For work between steps that takes long.
bool stop_requested_anywhere(ProcessGroup& group);

enum class Update {
  kMade,
  kSkippedNoTargets,  // not one valid label in the whole step
  kSkippedOverflow,   // fp16 gradients overflowed; the loss scale shrinks
  kSkippedOutlier,    // the guard found the loss or the gradient norm too far out
  kSkippedAsListed,   // in dataset.skip_steps
};

// Updates the weights with the gradients that are there, or skips. Adapts the loss scale. `guard` may be null.
// Throws Error, before anything is changed, when the loss or the norm is NaN or infinite: training has diverged, and
// nothing bad must reach the weights or a checkpoint. The message for such a loss includes `cause`.
Update run_optimizer_step(Optimizer& optimizer, double lr, MixedPrecision& precision, OutlierGuard* guard,
                          const StepTotals& totals, const Progress& progress, std::string_view cause = {});

// Counts an update that was skipped, and warns of it.
void count_skipped(Progress& progress, Update update);

// Enters the step into progress, and warns of a skipped update.
void advance(Progress& progress, const StepTotals& totals, Update update, const Model& model, std::int64_t seq_len);

}  // namespace rhea
