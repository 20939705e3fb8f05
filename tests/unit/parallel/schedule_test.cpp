#include "rhea/parallel/schedule.h"

#include "rhea/core/error.h"

#include <gtest/gtest.h>

#include <map>
#include <tuple>

namespace rhea {
namespace {

// Messages carry no microbatch number, so both ends of a channel must see them in one order.
void expect_ordered_channels(const Schedule& schedule, int stages) {
  using Channels = std::map<std::pair<int, bool>, std::vector<std::pair<int, int>>>;  // by receiver and direction
  const auto ranks = static_cast<int>(schedule.size());
  Channels sent, received;
  for (int rank = 0; rank < ranks; ++rank) {
    for (const auto& [is_backward, stage, microbatch] : schedule[rank]) {
      const int step = is_backward ? -1 : 1;
      if (stage + step >= 0 && stage + step < stages) {
        sent[{(stage + step) % ranks, is_backward}].emplace_back(stage + step, microbatch);
      }
      if (stage - step >= 0 && stage - step < stages) {
        received[{rank, is_backward}].emplace_back(stage, microbatch);
      }
    }
  }
  EXPECT_EQ(sent, received);
}

TEST(Schedule, NoneDeadlocks) {
  for (const auto& [name, chunks] : {std::pair{"GPipe", 1}, {"1F1B", 1}, {"Interleaved1F1B", 2}, {"Interleaved1F1B", 3}}) {
    for (int ranks = 2; ranks <= 8; ++ranks) {
      for (int microbatches = 0; microbatches <= 32; ++microbatches) {
        SCOPED_TRACE(fmt::format("{} x {}, {} ranks, {} microbatches", name, chunks, ranks, microbatches));
        const Schedule schedule = build_schedule(name, ranks, chunks * ranks, microbatches);
        const std::vector<double> costs(static_cast<std::size_t>(chunks) * ranks, 1);
        EXPECT_EQ(std::ssize(schedule.back()), 2 * chunks * microbatches);
        EXPECT_NO_THROW(simulate(schedule, costs));
        EXPECT_NO_THROW(simulate(without_backward(schedule), costs));
        expect_ordered_channels(schedule, chunks * ranks);
      }
    }
  }
}

// Narayanan et al. 2021, section 2.2: the bubble is (ranks - 1) / (chunks * microbatches) of the busy time.
TEST(Schedule, HasThePublishedBubbleAndMemory) {
  for (const auto& [name, chunks, in_flight] : {std::tuple{"GPipe", 1, 8}, {"1F1B", 1, 4}, {"Interleaved1F1B", 2, 11}}) {
    const Schedule schedule = build_schedule(name, 4, 4 * chunks, 8);
    const std::vector<double> ones(static_cast<std::size_t>(chunks) * 4, 1);
    EXPECT_NEAR(simulate(schedule, ones).bubble, 3.0 / (chunks * 8 + 3), 1e-12) << name;
    EXPECT_EQ(peak_in_flight(schedule.front(), ones), in_flight) << name;
  }
}

TEST(Schedule, TheSimulatorFindsADeadlock) {
  Schedule schedule = build_schedule("1F1B", 2, 2, 2);
  std::swap(schedule[1][0], schedule[1][1]);
  EXPECT_THROW(simulate(schedule, std::vector{1.0, 1.0}), Error);
}

TEST(Schedule, StagesCountTheEmbeddingAndTheHead) {
  std::vector<std::int64_t> ends;
  for (const PipelineStage& stage : split_into_stages(32, 4, {.last_stage_less_layers = 3})) {
    ends.push_back(stage.end_part);
  }
  EXPECT_EQ(ends, (std::vector<std::int64_t>{9, 18, 27, 34}));  // 8, 9, 9 and 6 layers
  EXPECT_THROW(split_into_stages(2, 8, {}), UsageError);
  EXPECT_THROW(split_into_stages(6, 2, {.layers_per_stage = 2}), UsageError);
}

}  // namespace
}  // namespace rhea
