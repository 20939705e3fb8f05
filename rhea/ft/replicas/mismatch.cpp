// How a replica reacts to a checksum mismatch: continue, heal, or stop.
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/ft/replicas/network.h"
#include "rhea/ft/replicas/replicas.h"
#include "rhea/train/progress.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Healing cures a flipped bit, but neither failing hardware nor different rounding.
constexpr int kMismatchesUntilEviction = 3;

std::string list_replicas(const std::vector<std::size_t>& replicas, const std::vector<std::string>& names,
                          const std::vector<std::string>& platforms = {}) {
  std::vector<std::string> parts;
  for (const std::size_t replica : replicas) {
    parts.push_back(platforms.empty() ? names[replica] : fmt::format("{} ({})", names[replica], platforms[replica]));
  }
  return fmt::to_string(fmt::join(parts, ", "));
}

[[noreturn]] void stop_on_weight_tie(const ChecksumMismatch& mismatch, const std::vector<std::string>& names, std::int64_t step) {
  const std::string problem = fmt::format("step {}: weight checksum mismatch with no majority among {}; the step was discarded",
                                          step, list_replicas(mismatch.minority, names, mismatch.platforms));
  if (std::ranges::adjacent_find(mismatch.platforms, std::ranges::not_equal_to()) != mismatch.platforms.end()) {
    fail_usage("{}. Run all replicas with the same build and ATEN_CPU_CAPABILITY", problem);  // a restart would not help
  }
  fail("{}. Check the hardware, then restart all replicas to resume from the last checkpoint", problem);
}

}  // namespace

void Replicas::resolve(const ChecksumMismatch& mismatch) {
  const std::int64_t step = state_.progress.step + 1;
  const bool is_tie = mismatch.majority.empty();
  const bool is_outvoted = std::ranges::count(mismatch.minority, place_) > 0;
  const std::string outvoted = list_replicas(mismatch.minority, names_);
  saves_ = !is_tie && mismatch.majority.front() == place_;
  if (mismatch.subject == ChecksumMismatch::Subject::kBatch) {
    if (is_tie || is_outvoted) {
      fail_usage("step {}: batch checksum mismatch on {}. Give all replicas identical copies of the dataset", step, outvoted);
    }
    log_warning("step {}: batch checksum mismatch on {}; retrying the step with the remaining replicas", step, outvoted);
    return;
  }
  if (mismatch.subject == ChecksumMismatch::Subject::kFrozenWeights) {
    const std::string problem = fmt::format("step {}: checksum mismatch of the frozen weights on {}", step, outvoted);
    if (is_outvoted) {
      fail_usage(
          "{}. If the recipe changes those or registered state, do so in `update`, from values that all replicas share: one that "
          "heals runs nothing else of the loop. Otherwise check this machine's memory and its copy of the base model",
          problem);
    }
    log_warning("{}; retrying the step with the remaining replicas", problem);
    return;
  }
  if (is_tie) {
    stop_on_weight_tie(mismatch, names_, step);
  }
  const std::string problem = fmt::format("step {}: weight checksum mismatch on {} against the majority with {}", step,
                                          list_replicas(mismatch.minority, names_, mismatch.platforms),
                                          list_replicas({mismatch.majority.front()}, names_, mismatch.platforms));
  if (is_outvoted && ++mismatches_ == kMismatchesUntilEviction) {
    fail_usage("{}. This replica is evicted after {} mismatches: check its hardware, build and ATEN_CPU_CAPABILITY", problem,
               mismatches_);
  }
  log_warning("{}; {}", problem, is_outvoted ? "restoring from a peer" : "retrying the step");
  if (is_outvoted) {
    discard_state();
  }
}

// The replica rejoins like a new process, which also drops the pseudo-gradients of a DiLoCo round.
void Replicas::discard_state() {
  has_other_weights_ = true;
  state_.progress.step = 0;
  if (network_->speaks()) {
    network_->set_committed_step(0);
  }
}

}  // namespace rhea
