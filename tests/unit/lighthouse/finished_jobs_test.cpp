#include "rhea/ft/lighthouse/finished_jobs.h"

#include <gtest/gtest.h>

namespace rhea::ft {
namespace {

// Replica "a" has finished job 1 at step 100, while "b" and "c" were running.
class FinishedJob : public testing::Test {
 protected:
  FinishedJob() { jobs_.finish(1, {.replica_id = "a:old", .step = 100}, {"a:old", "b:old", "c:old"}); }

  Member add(const std::string& id, std::int64_t step, std::uint64_t job = 1) {
    jobs_.set_job(id, job);
    live_[id] = {.replica_id = id, .step = step};
    return live_[id];
  }

  FinishedJobs jobs_;
  std::map<std::string, Member> live_;
};

TEST_F(FinishedJob, AReplicaThatWasHealingLearnsItAtOnce) {
  const Member late = add("b:old", 0);
  EXPECT_TRUE(jobs_.would_repeat({late}));
  EXPECT_EQ(jobs_.missed_end(late, live_, /*has_waited=*/false), 100);
}

TEST_F(FinishedJob, ALaterProcessLearnsItAfterTheJoinTimeout) {
  const Member late = add("b:new", 0);
  EXPECT_TRUE(jobs_.would_repeat({late, add("c:new", 50)}));
  EXPECT_EQ(jobs_.missed_end(late, live_, /*has_waited=*/false), 0);
  EXPECT_EQ(jobs_.missed_end(late, live_, /*has_waited=*/true), 100);
}

TEST_F(FinishedJob, StartsAnewWithAReplicaThatFinishedIt) {
  const std::vector<Member> members = {add("a:new", 0), add("b:new", 0)};
  EXPECT_EQ(jobs_.missed_end(members[1], live_, /*has_waited=*/true), 0);
  EXPECT_FALSE(jobs_.would_repeat(members));
  jobs_.note_quorum(members);
  EXPECT_FALSE(jobs_.would_repeat({members[1]}));
}

TEST_F(FinishedJob, AFinisherThatLostItsLastSaveWaitsForTheOthers) {
  const Member finisher = add("a:new", 50);
  EXPECT_FALSE(jobs_.would_repeat({finisher}));
  EXPECT_EQ(jobs_.missed_end(finisher, live_, /*has_waited=*/true), 0);
}

TEST_F(FinishedJob, IsNoConcernOfAnotherJob) {
  const Member other = add("b:new", 50, /*job=*/2);
  EXPECT_FALSE(jobs_.would_repeat({other}));
  EXPECT_EQ(jobs_.missed_end(other, live_, /*has_waited=*/true), 0);
  jobs_.note_quorum({other});
  EXPECT_TRUE(jobs_.would_repeat({add("c:old", 0)}));
}

TEST_F(FinishedJob, ContinuesWithAReplicaThatTrainsLonger) {
  const std::vector<Member> members = {add("b:old", 0), add("c:old", 100, /*job=*/0)};
  EXPECT_EQ(jobs_.missed_end(members[0], live_, /*has_waited=*/false), 0);
  EXPECT_FALSE(jobs_.would_repeat(members));
}

}  // namespace
}  // namespace rhea::ft
