// Tells a replica that computes NaN from a job that has diverged.
//
// After the all-reduce, all replicas have the NaN. So they discard the step, and spend the next attempts on probes, which each
// computes alone: first its own part of the batch, then the part of a replica that failed. A replica is faulty if it fails where
// another one succeeds. All members of a quorum feed their search the same values, and so reach the same verdict.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

class NanSearch {
 public:
  // Returns whether the step stands. One that is not finite stands if no replica is to blame, and its update then ends the job.
  bool accepts_step(bool is_finite);

  [[nodiscard]] bool is_probing() const { return stage_ == Stage::kOwnPart || stage_ == Stage::kSuspectPart; }
  // Returns the worker whose part of the batch `worker` computes in the next attempt.
  [[nodiscard]] std::int64_t part_of(std::int64_t worker) const { return stage_ == Stage::kSuspectPart ? suspect_ : worker; }
  // Takes a flag for each worker, which is set if its probe was not finite. Returns the workers that have proved faulty.
  std::vector<std::int64_t> end_probe(std::span<const std::int64_t> has_failed);

 private:
  enum class Stage { kTraining, kOwnPart, kSuspectPart, kDiverged };

  Stage stage_ = Stage::kTraining;
  std::int64_t suspect_ = 0;
  int searches_ = 0;  // in this step
};

}  // namespace rhea
