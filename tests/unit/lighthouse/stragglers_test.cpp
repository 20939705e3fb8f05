#include "rhea/ft/lighthouse/stragglers.h"

#include <gtest/gtest.h>

namespace rhea::ft {
namespace {

using std::chrono::seconds;

// Replicas "a" and "b" are at step 7 of one quorum, with a timeout of 10 s.
class Straggler : public testing::Test {
 protected:
  void report(int a_waits, int b_is_busy) {
    stragglers_.report("a", {.timeout = seconds(10), .waiting = seconds(a_waits)}, {});
    stragglers_.report("b", {.timeout = seconds(10), .busy = seconds(b_is_busy)}, {});
  }

  std::string leaving(std::size_t min_replicas = 1) {
    std::string names;
    for (const std::string& id : stragglers_.leave_behind(live_, attendance_, min_replicas)) {
      names += id;
    }
    return names;
  }

  std::map<std::string, Member> live_ = {{"a", {.replica_id = "a", .step = 7}}, {"b", {.replica_id = "b", .step = 7}}};
  Attendance attendance_{.previous = Quorum{.members = {live_.at("a"), live_.at("b")}}};
  Stragglers stragglers_;
};

TEST_F(Straggler, IsLeftBehindOnceAnotherHasWaitedForTheTimeout) {
  report(9, 1000);  // both have evaluated for long
  EXPECT_EQ(leaving(), "");
  report(1000, 9);  // a download makes progress
  EXPECT_EQ(leaving(), "");
  report(10, 10);
  EXPECT_EQ(leaving(), "b");
  EXPECT_TRUE(stragglers_.left_behind().contains("b"));
}

TEST_F(Straggler, GetsTwiceTheTimeAfterEachReturn) {
  for (const int patience : {10, 20, 40}) {
    report(patience - 1, patience - 1);
    EXPECT_EQ(leaving(), "");
    report(patience, patience);
    EXPECT_EQ(leaving(), "b");
    stragglers_.readmit("b");
    EXPECT_TRUE(stragglers_.left_behind().empty());
  }
}

TEST_F(Straggler, StaysIfTheOthersCannotTrainWithoutIt) {
  report(1000, 1000);
  EXPECT_EQ(leaving(/*min_replicas=*/2), "");
  live_.at("b").step = 8;
  EXPECT_EQ(leaving(), "");
}

TEST_F(Straggler, IsNotDisplacedByAJoiner) {
  attendance_.previous->members = {live_.at("b")};
  report(1000, 1000);
  EXPECT_EQ(leaving(), "");
}

TEST_F(Straggler, IsNeverAPythonReplica) {
  stragglers_.report("a", {.timeout = seconds(10), .waiting = seconds(1000)}, {});
  stragglers_.report("b", {}, {});
  EXPECT_EQ(leaving(), "");
}

TEST_F(Straggler, LeavesAtOnceWhenItPauses) {
  stragglers_.report("b", {.timeout = seconds(10), .is_paused = true}, {});
  EXPECT_EQ(leaving(), "b");
  stragglers_.forget_silent_since(Clock::now());
  EXPECT_TRUE(stragglers_.left_behind().empty());
}

}  // namespace
}  // namespace rhea::ft
