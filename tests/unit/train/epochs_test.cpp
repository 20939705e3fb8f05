#include "rhea/train/builders/epochs.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

// Examples of 64 tokens, 16 in a step.
DatasetSize examples_with_targets(std::int64_t examples, std::int64_t targets) {
  return {.documents = examples, .tokens = 64 * examples, .targets = targets * examples, .step_tokens = 1024};
}

TEST(Epochs, AFixedLengthFollowsTheAnswersOfASmallDataset) {
  EXPECT_EQ(fixed_epochs(examples_with_targets(3200, 12), 0), 6);
  EXPECT_EQ(fixed_epochs(examples_with_targets(3200, 13), 0), 2);
  EXPECT_EQ(fixed_epochs(examples_with_targets(3200, 12), 3), 3);
  EXPECT_EQ(fixed_epochs(examples_with_targets(3201, 12), 3), 2);
  EXPECT_EQ(fixed_epochs(examples_with_targets(48, 13), 0), 10);
  EXPECT_EQ(fixed_epochs(examples_with_targets(2, 13), 0), 30);
}

TEST(Epochs, TheCapIsLowerForShortAnswersAndLargeDatasets) {
  EXPECT_EQ(most_epochs(examples_with_targets(300, 12), 0), 5);
  EXPECT_EQ(most_epochs(examples_with_targets(300, 13), 0), 10);
  EXPECT_EQ(most_epochs(examples_with_targets(300, 12), 8), 8);
  EXPECT_EQ(most_epochs(examples_with_targets(10'000, 13), 0), 3);
  EXPECT_EQ(most_epochs(examples_with_targets(100'000, 13), 0), 2);
}

TEST(Epochs, TheCapLeavesATinyDatasetAHundredSteps) {
  EXPECT_EQ(most_epochs(examples_with_targets(160, 12), 0), 10);
  EXPECT_EQ(most_epochs(examples_with_targets(48, 12), 0), 20);
}

}  // namespace
}  // namespace rhea
