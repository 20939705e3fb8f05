#include "rhea/ft/replicas/nan_search.h"

namespace rhea {

bool NanSearch::accepts_step(bool is_finite) {
  constexpr int kMostSearches = 3;  // finite parts may have a sum that is not
  if (is_finite || stage_ == Stage::kDiverged || searches_ == kMostSearches) {
    *this = {};
    return true;
  }
  ++searches_;
  stage_ = Stage::kOwnPart;
  return false;
}

std::vector<std::int64_t> NanSearch::end_probe(std::span<const std::int64_t> has_failed) {
  std::vector<std::int64_t> failed;
  for (std::int64_t worker = 0; worker < std::ssize(has_failed); ++worker) {
    if (has_failed[worker] != 0) {
      failed.push_back(worker);
    }
  }
  if (failed.size() == has_failed.size()) {
    stage_ = Stage::kDiverged;
    return {};
  }
  if (stage_ == Stage::kOwnPart && !failed.empty()) {
    stage_ = Stage::kSuspectPart;
    suspect_ = failed.front();
    return {};
  }
  stage_ = Stage::kTraining;
  return failed;
}

}  // namespace rhea
