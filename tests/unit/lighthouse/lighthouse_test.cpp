#include "rhea/ft/lighthouse/lighthouse.h"

#include "rhea/ft/lighthouse/status_page.h"

#include <gtest/gtest.h>

#include <future>

namespace rhea::ft {
namespace {

using std::chrono::milliseconds, std::chrono::seconds;

std::future<Quorum> ask(Lighthouse& lighthouse, Member member) {
  const auto promise = std::make_shared<std::promise<Quorum>>();
  lighthouse.ask(std::move(member), [promise](const Quorum& quorum) { promise->set_value(quorum); });
  return promise->get_future();
}

std::string names(const Quorum& quorum) {
  std::string text;
  for (const Member& member : quorum.members) {
    text += member.replica_id;
  }
  return text;
}

TEST(Lighthouse, AGroupWhosePortClosesIsNotWaitedFor) {
  Lighthouse lighthouse({.min_replicas = 1, .heartbeat_timeout = seconds(60)});
  Socket manager = listen_at("127.0.0.1");
  const Member dies{.replica_id = "b", .address = "http://127.0.0.1:" + std::to_string(port_of(manager))};
  auto first = ask(lighthouse, {.replica_id = "a"});
  EXPECT_EQ(names(first.get()), "a");
  auto both = ask(lighthouse, dies);
  const std::future<Quorum> again = ask(lighthouse, {.replica_id = "a"});
  EXPECT_EQ(names(both.get()), "ab");
  {
    const Socket connection = accept_from(manager, seconds(5));
    manager = Socket();
  }
  auto alone = ask(lighthouse, {.replica_id = "a"});
  ASSERT_EQ(alone.wait_for(seconds(5)), std::future_status::ready);
  EXPECT_EQ(names(alone.get()), "a");
  lighthouse.heartbeat("b");  // was still on its way
  EXPECT_EQ(lighthouse.status().groups.size(), 1U);
  EXPECT_EQ(lighthouse.status().losses, 1);
}

TEST(Lighthouse, TellsMembersWhenSomebodyWaitsToJoinThem) {
  Lighthouse lighthouse({.min_replicas = 1});
  const std::int64_t id = ask(lighthouse, {.replica_id = "a"}).get().id;
  HeartbeatAnswer answer = lighthouse.heartbeat("a", /*step=*/7);
  EXPECT_EQ(answer.quorum_id, id);
  EXPECT_FALSE(answer.somebody_waits);
  EXPECT_EQ(lighthouse.status().groups.front().step, 7);
  auto joins = ask(lighthouse, {.replica_id = "b"});
  EXPECT_TRUE(lighthouse.heartbeat("a").somebody_waits);
  EXPECT_EQ(names(ask(lighthouse, {.replica_id = "a"}).get()), "ab");
  EXPECT_EQ(names(joins.get()), "ab");
  answer = lighthouse.heartbeat("a");
  EXPECT_GT(answer.quorum_id, id);
  EXPECT_FALSE(answer.somebody_waits);
}

TEST(Lighthouse, NoQuorumFormsBehindABusyReplica) {
  Lighthouse lighthouse({.min_replicas = 1, .join_timeout = seconds(0)});
  ask(lighthouse, {.replica_id = "a"}).get();
  lighthouse.heartbeat("a", /*step=*/7);
  auto second = ask(lighthouse, {.replica_id = "b", .settings = "of Rhea"});
  const auto third = ask(lighthouse, {.replica_id = "c", .settings = "of Rhea"});
  ASSERT_TRUE(lighthouse.status().reason.starts_with("a is ahead, at step 7"));
  ask(lighthouse, {.replica_id = "a", .step = 7, .settings = "of Rhea"}).get();
  EXPECT_EQ(names(second.get()), "abc");
}

TEST(Lighthouse, TheLargestConnectedSetGoesOn) {
  Lighthouse lighthouse({.min_replicas = 1});
  for (const char* name : {"a", "b", "c"}) {
    lighthouse.heartbeat(name);
  }
  lighthouse.set_unreachable("a", {"b", "c"});
  const auto isolated = ask(lighthouse, {.replica_id = "a", .step = 8});
  auto second = ask(lighthouse, {.replica_id = "b", .step = 7});
  const auto third = ask(lighthouse, {.replica_id = "c", .step = 7});
  ASSERT_EQ(second.wait_for(seconds(5)), std::future_status::ready);
  EXPECT_EQ(names(second.get()), "bc");
}

TEST(Lighthouse, SaysWhatIsMissing) {
  Lighthouse lighthouse({.min_replicas = 2});
  const std::future<Quorum> waits = ask(lighthouse, {.replica_id = "<b>"});
  const LighthouseStatus status = lighthouse.status();
  EXPECT_EQ(status.reason, "1 of at least 2 replica groups are ready (--min_replicas)");
  EXPECT_NE(to_html(status).find("Waiting for the next quorum: 1 of at least 2"), std::string::npos);
  EXPECT_NE(to_html(status).find("&lt;b&gt;"), std::string::npos);
  EXPECT_NE(to_json(status).find(R"("replica_id":"<b>")"), std::string::npos);
  EXPECT_NE(to_metrics(status).find("\nrhea_lighthouse_groups 1\n"), std::string::npos);
}

TEST(Lighthouse, ForgetsWhoIsSilent) {
  Lighthouse lighthouse({.min_replicas = 2, .heartbeat_timeout = milliseconds(50)}, milliseconds(5));
  const std::future<Quorum> waits = ask(lighthouse, {.replica_id = "a"});
  std::this_thread::sleep_for(milliseconds(300));
  EXPECT_TRUE(lighthouse.status().groups.empty());
}

}  // namespace
}  // namespace rhea::ft
