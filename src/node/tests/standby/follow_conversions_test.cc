// Tests a standby while its primary copies a keyspace into new shards, or replaces it.
#include "node/tests/fixtures/conversions_test.h"
#include "node/tests/standby/roles_world_test.h"

#include <fmt/format.h>

#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class StandbyConversion : public RolesTest {
 protected:
  std::string request(const std::string& cluster, const char* what, const std::string& fields) {
    return post(any_node(cluster), std::string("keyspace/") + what, change_of("bank", fields));
  }
  void change(const std::string& cluster, const char* what, const std::string& fields) {
    ASSERT_THAT(request(cluster, what, fields), HasSubstr(R"("move")"));
    ASSERT_TRUE(run_until([&] {
      return !post(any_node(cluster), "keyspace/show", R"({"name":"bank"})").contains(R"("move")");
    }));
    run_for(Duration::milliseconds(200));
  }
  void convert(const std::string& cluster, const std::string& fields) {
    change(cluster, "alter", fields);
  }
  std::size_t copies_made() { return log_count("b", "created keyspace"); }
};

TEST_F(StandbyConversion, KeepsFollowingWithoutANewCopy) {
  start_pair(3);
  start_load();
  for (const char* fields : kConversions) {
    convert("a", fields);
  }
  expect_all_increments("a");
  EXPECT_EQ(copies_made(), 1U);
}

TEST_F(StandbyConversion, SynchronousWritesReachTheStandbyAcrossTheCutover) {
  start_pair(1);
  ASSERT_EQ(refusal(order("a", "mode", {{"mode", "sync"}})), "accepted");
  ASSERT_THAT(request("a", "alter", R"("partition":"slots")"), HasSubstr(R"("move")"));
  for (int i = 1; i <= 40; ++i) {
    ASSERT_EQ(say("a1", "INCR n", kBank), std::to_string(i));
    ASSERT_EQ(say("b1", "GET n", kBank), std::to_string(i));
  }
  EXPECT_THAT(post("a1", "keyspace/show", R"({"name":"bank"})"), HasSubstr("slots"));
}

TEST_F(StandbyConversion, CatchesUpFromTheFormerShardsAfterAnOutage) {
  start_pair(1);
  partition("a", "b");
  for (const char* fields : {R"("partition":"slots")", R"("shards":3)"}) {
    say("a1", "INCR n", kBank);
    convert("a", fields);
  }
  ASSERT_EQ(say("a1", "INCR n", kBank), "3");
  restart("a1");
  heal("a", "b");
  EXPECT_TRUE(shows("b", "GET n", "3", kBank));
  EXPECT_EQ(copies_made(), 1U);
}

TEST_F(StandbyConversion, FinishesItsFirstCopyFromTheFormerShards) {
  start_cluster("a", 1);
  start_cluster("b", 1);
  create_bank("a");
  for (int i = 0; i < 12; ++i) {
    say("a1", set_long_string(fmt::format("key{}", i), 900'000), kBank);
  }
  set_latency("a", "b", Duration::milliseconds(200));
  ASSERT_EQ(refusal(follow("b", "a")), "accepted");
  ASSERT_TRUE(run_until([this] { return status("b").value("copied_bytes", 0) > 0; }));
  ASSERT_EQ(say("a1", "SET before 1", kBank), "OK");
  convert("a", R"("partition":"slots")");
  ASSERT_EQ(status("b")["state"], "copying");
  ASSERT_EQ(say("a1", "SET after 1", kBank), "OK");
  EXPECT_TRUE(shows("b", "DBSIZE", "14", kBank));
}

TEST_F(StandbyConversion, BothClustersConvertInTurnWithSwitchovers) {
  start_pair(1);
  start_load();
  EXPECT_THAT(request("b", "alter", R"("partition":"slots")"), HasSubstr("on the primary"));
  for (const char* primary : {"a", "b", "a"}) {
    convert(primary, fmt::format(R"("partition":"slots","shards":{})",
                                 2 + log_count(primary, "served by its new")));
    ASSERT_EQ(refusal(order(other(primary), "switchover")), "accepted");
    ASSERT_TRUE(reaches(primary, "following"));
    run_for(Duration::milliseconds(500));
  }
  expect_all_increments("b");
  EXPECT_EQ(copies_made() + log_count("a", "created keyspace"), 1U);
}

TEST_F(StandbyConversion, ASwitchoverWaitsForTheEndOfTheCopy) {
  start_pair(1);
  for (const char* key : {"k1", "k2"}) {
    say("a1", fmt::format("SETRANGE {} 400000 x", key), kBank);
  }
  ASSERT_THAT(request("a", "alter", R"("shards":2,"partition":"slots","copy_rate":1024)"),
              HasSubstr(R"("move")"));
  EXPECT_THAT(refusal(order("b", "switchover")), HasSubstr("changing the keyspace 'bank'"));
  EXPECT_TRUE(shows("a", "SET k 1", "OK", kBank));
}

TEST_F(StandbyConversion, TheLostWritesIncludeThoseBeforeTheCutover) {
  start_pair(1);
  partition("a", "b");
  ASSERT_EQ(say("a1", "SET before 1", kBank), "OK");
  convert("a", R"("partition":"slots")");
  ASSERT_EQ(say("a1", "SET after 1", kBank), "OK");
  ASSERT_EQ(refusal(order("b", "promote")), "accepted");
  heal("a", "b");
  ASSERT_TRUE(reaches("a", "fenced"));
  const Json lost = status("a")["lost_writes"];
  EXPECT_EQ(lost["complete"], true) << lost;
  EXPECT_EQ(lost["changes"], 2) << lost;
  ASSERT_EQ(refusal(follow("a", "b", {{"discard", true}})), "accepted");
  ASSERT_TRUE(reaches("a", "following"));
  EXPECT_EQ(machine("a1").node->router()->map().directory().keyspaces.size(), 1U);
}

TEST_F(StandbyConversion, CopiesAReplacedKeyspaceAgain) {
  start_pair(1);
  create_keyspace("a1", R"("name":"restored","database":21)");
  ASSERT_EQ(say("a1", "SET k old", kBank), "OK");
  ASSERT_TRUE(shows("a", "SET k new", "OK", 21));
  ASSERT_TRUE(shows("b", "GET k", "new", 21));
  change("a", "replace", R"("with":"restored")");
  ASSERT_EQ(say("a1", "APPEND k er", kBank), "5");
  EXPECT_TRUE(shows("b", "GET k", "newer", kBank));
  EXPECT_TRUE(reaches("b", "following"));
  EXPECT_EQ(machine("b1").node->router()->map().directory().keyspaces.size(), 1U);
}

}  // namespace
}  // namespace ostraka::node::testing
