#include "rhea/train/builders/epochs.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kFewestEpochs = 2;
constexpr std::int64_t kUsualEpochs = 6;

std::int64_t epochs_in(std::int64_t steps, const DatasetSize& size) {
  return steps * size.step_tokens / size.tokens;
}

// Returns `usual`, but more where that would make fewer than `fewest_steps`, and fewer where it would make over 2,000.
std::int64_t epochs_within_steps(std::int64_t usual, std::int64_t fewest_steps, const DatasetSize& size) {
  constexpr std::int64_t kMostSteps = 2000;
  constexpr std::int64_t kMostEpochs = 20;
  return std::min(std::clamp(usual, epochs_in(fewest_steps, size), epochs_in(kMostSteps, size)), kMostEpochs);
}

}  // namespace

bool has_short_answers(const DatasetSize& size) {
  constexpr std::int64_t kShortAnswerTokens = 12;
  return size.targets <= kShortAnswerTokens * size.documents;
}

// Runs without a run_spec.json resume by these rules.
std::int64_t fixed_epochs(const DatasetSize& size, std::int64_t small_dataset_epochs) {
  constexpr std::int64_t kSmallDatasetSteps = 200;
  constexpr std::int64_t kFewestSteps = 30;  // in fewer, a model has not learned the style of its data yet
  std::int64_t least = kFewestEpochs;
  if (epochs_in(kSmallDatasetSteps, size) > 0 && small_dataset_epochs > 0) {
    least = small_dataset_epochs;
  } else if (epochs_in(kSmallDatasetSteps, size) > 0 && has_short_answers(size)) {
    least = kUsualEpochs;  // labels gain accuracy in epochs that would overfit free text
  }
  return std::max(least, std::min(epochs_in(kFewestSteps, size), kFewestSteps));
}

std::int64_t most_epochs(const DatasetSize& size, std::int64_t small_dataset_epochs) {
  if (!has_short_answers(size)) {
    constexpr std::int64_t kFewestTableSteps = 200;  // a small table still gains from its last epochs
    return std::max(epochs_within_steps(kUsualEpochs, kFewestTableSteps, size), fixed_epochs(size, small_dataset_epochs));
  }
  constexpr std::int64_t kFewestSteps = 100;
  constexpr std::int64_t kShortAnswerEpochs = 5;
  const std::int64_t least = fixed_epochs(size, small_dataset_epochs > 0 ? small_dataset_epochs : kFewestEpochs);
  return std::max(epochs_within_steps(kShortAnswerEpochs, kFewestSteps, size), least);
}

}  // namespace rhea
