// Tests switchovers between whole clusters.
#include "base/plant_bug.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/role_state.h"
#include "node/tests/standby/roles_world_test.h"

#include <functional>
#include <string>

namespace ostraka::node::testing {
namespace {

using model::ClusterRole;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class SwitchoverTest : public RolesTest {
 protected:
  // Whether a running node's directory satisfies the condition.
  bool has_record(const std::string& cluster,
                  const std::function<bool(const standby::RoleRecord&)>& condition) {
    return std::ranges::any_of(nodes_of(cluster), [&](const std::string& name) {
      Node* const node = machine(name).node.get();
      return node != nullptr &&
             condition(
                 standby::decode_role_record(node->router()->map().directory().standby).value());
    });
  }
  bool has_role(const std::string& cluster, ClusterRole role) {
    return has_record(cluster, [role](const auto& record) { return record.role == role; });
  }
  // Orders a switchover, and returns as soon as it has come to this step.
  Post& switch_until(const std::string& standby, int step) {
    Post& call = send_http(any_node(standby), "POST", "/admin/standby/switchover", "{}");
    const auto is_reached = [&] {
      switch (step) {
        case 0:
          return has_record(standby, [](const auto& record) {
            return record.state.step == standby::SwitchoverStep::running;
          });
        case 1:
          return has_role(other(standby), ClusterRole::demoting);
        case 2:
          return has_role(standby, ClusterRole::primary);
        default:
          return has_role(other(standby), ClusterRole::standby);
      }
    };
    while (!is_reached() && !call.closed) {
      run_for(Duration::microseconds(100));
    }
    EXPECT_TRUE(is_reached()) << call.answer;
    return call;
  }
  // Waits until one cluster follows the other, and returns the primary.
  std::string settled_primary() {
    std::string primary;
    EXPECT_TRUE(run_until([&] {
      run_for(Duration::milliseconds(200));
      primary = status("a")["state"] == "replicating" ? "a" : "b";
      return status(primary)["state"] == "replicating" &&
             status(other(primary))["state"] == "following";
    })) << status("a").dump()
        << status("b").dump();
    return primary;
  }
  std::string send_control(const std::string& name, const standby::ControlRequest& request) {
    const std::string encoded = encode(request);
    return say(name, "*2\r\n$15\r\nOSTRAKA.STANDBY\r\n$" + std::to_string(encoded.size()) + "\r\n" +
                         encoded);
  }
  standby::PairId pair_of(const std::string& cluster) {
    const Json now = status(cluster);
    return {.id = std::stoull(now["pair"].get<std::string>(), nullptr, 16), .term = now["term"]};
  }

  // Leaves an acknowledged transaction with only write intents, by cutting off its gateway before
  // the commit requests, and switches over. True if the new primary has the transaction.
  bool keeps_pending_transaction() {
    start_cluster("a", 4);
    start_cluster("b", 1);
    create_bank("a");
    const Names& nodes = nodes_of("a");
    EXPECT_EQ(refusal(order("b", "follow", {{"of", {leader_of("a") + ":6"}}})), "accepted");
    EXPECT_TRUE(reaches("b", "following"));
    run_for(Duration::seconds(2));
    // Nothing else depends on this node, so the switchover is quicker than transaction recovery.
    const std::string gateway = *std::ranges::find_if(nodes, [this](const std::string& name) {
      store::Store& store = *machine(name).node->store();
      return std::ranges::none_of(
          store.shards(), [&store](model::ShardId shard) { return store.find(shard)->leads(); });
    });
    for (const std::string& name : nodes) {
      fabric_.slow(gateway, name, Duration::milliseconds(10));
    }
    RedisClient& client = connect(gateway);
    EXPECT_EQ(say(client, "SELECT 20"), "OK");
    EXPECT_EQ(say(client, "MSET left 0 right 0"), "OK");
    EXPECT_TRUE(shows("b", "MGET left right", "0 0", kBank));
    run_for(Duration::milliseconds(100));
    client.send("MSET left 1 right 1");
    run_for(Duration::milliseconds(5));  // the prepare requests are on their way
    for (const std::string& name : nodes) {
      fabric_.partition_one_way(gateway, name);
    }
    EXPECT_TRUE(run_until([&client] { return client.answer().has_value(); }));
    EXPECT_EQ(client.received(), "+OK\r\n");
    EXPECT_TRUE(run_until([this] { return refusal(order("b", "switchover")) == "accepted"; }));
    return say("b1", "MGET left right", kBank) == "1 1";
  }
};

TEST_F(SwitchoverTest, GoesThereAndBackUnderLoadWithoutACopy) {
  start_pair(3);
  set_latency("a", "b", Duration::milliseconds(40));
  start_load();
  for (const std::string standby : {"b", "a"}) {
    const std::size_t before = acknowledged();
    ASSERT_TRUE(run_until([&] { return acknowledged() > before + 10; }));
    const Json result = order(standby, "switchover");
    ASSERT_EQ(refusal(result), "accepted");
    EXPECT_EQ(result["term"], standby == "b" ? 2 : 3);
    EXPECT_GE(result["pause_ms"], 80);
    EXPECT_LT(result["pause_ms"], 1000);
    EXPECT_EQ(status(standby)["state"], "replicating");
    const Json demoted = status(other(standby));
    EXPECT_EQ(demoted["state"], "following");
    EXPECT_EQ(demoted["copying"], Json::array());
    EXPECT_THAT(say(any_node(other(standby)), "SET k v"), StartsWith("-READONLY"));
  }
  expect_all_increments("a");
  EXPECT_EQ(log_count("a", "created keyspace"), 0U);
  EXPECT_EQ(log_count("b", "created keyspace"), 1U);
}

TEST_F(SwitchoverTest, WaitsForAPendingTransaction) { EXPECT_TRUE(keeps_pending_transaction()); }

TEST_F(SwitchoverTest, LosesAPendingTransactionWithoutTheDrain) {
  const base::PlantBug bug(base::PlantedBug::standby_switchover_undrained);
  EXPECT_FALSE(keeps_pending_transaction());
}

TEST_F(SwitchoverTest, TakesAKeyspaceThatWasJustCreated) {
  start_pair(1);
  set_latency("a", "b", Duration::milliseconds(100));
  Post& call = switch_until("b", 0);
  create_keyspace("a1", R"("name":"late","database":21)");
  ASSERT_TRUE(shows("a", "SET k v", "OK", 21));
  ASSERT_TRUE(run_until([&call] { return call.closed; }));
  ASSERT_EQ(refusal(body_of(call.answer)), "accepted");
  EXPECT_TRUE(shows("b", "SET k w GET", "v", 21));
  EXPECT_TRUE(shows("a", "GET k", "w", 21));
}

TEST_F(SwitchoverTest, SurvivesTheCrashOfEitherLeaderAtEachStep) {
  start_pair(3);
  set_latency("a", "b", Duration::milliseconds(10));
  std::string primary = "a";
  for (int step = 0; step < 4; ++step) {
    for (const bool hits_primary : {true, false}) {
      SCOPED_TRACE(::testing::Message() << "step " << step << ", primary " << hits_primary);
      const std::string victim = leader_of(hits_primary ? primary : other(primary));
      start_load();
      switch_until(other(primary), step);
      crash(victim);
      const std::string before = std::exchange(primary, settled_primary());
      EXPECT_TRUE(step < 2 || primary != before) << "a committed switchover was undone";
      start(victim);
      expect_all_increments(primary);
    }
  }
}

TEST_F(SwitchoverTest, SurvivesAPartitionAndARestartOfBothClustersAtEachStep) {
  start_pair(1);
  set_latency("a", "b", Duration::milliseconds(10));
  std::string primary = "a";
  for (int step = 0; step < 4; ++step) {
    for (const bool restarts : {false, true}) {
      SCOPED_TRACE(::testing::Message() << "step " << step << ", restarts " << restarts);
      start_load();
      switch_until(other(primary), step);
      partition("a", "b");
      if (restarts) {
        restart("a1");
        restart("b1");
        start_load();
      }
      run_for(Duration::seconds(restarts ? 1 : 6));
      EXPECT_FALSE(say("a1", "SET k v") == "OK" && say("b1", "SET k v") == "OK");
      heal("a", "b");
      const std::string before = std::exchange(primary, settled_primary());
      EXPECT_EQ(primary != before, step >= 2);
      expect_all_increments(primary);
    }
  }
}

TEST_F(SwitchoverTest, ALateRequestOfACancelledAttemptHasNoEffect) {
  start_pair(1);
  set_latency("a", "b", Duration::milliseconds(10));
  const standby::PairId pair = pair_of("a");
  Post& call = switch_until("b", 1);
  partition("a", "b");
  ASSERT_TRUE(run_until([&call] { return call.closed; }));
  EXPECT_THAT(refusal(body_of(call.answer)), HasSubstr("cancelled"));
  EXPECT_THAT(refusal(body_of(call.answer)), HasSubstr("may refuse writes"));
  EXPECT_THAT(say("a1", "SET k v"), StartsWith("-READONLY"));
  EXPECT_EQ(say("a1", "EXISTS k"), "0");
  EXPECT_THAT(refusal(order("a", "detach")), HasSubstr("--force"));
  heal("a", "b");
  ASSERT_EQ(settled_primary(), "a");

  EXPECT_THAT(
      send_control("a1", {.kind = standby::ControlKind::demote, .pair = pair, .attempt = 1}),
      HasSubstr("cancelled"));
  EXPECT_EQ(say("a1", "SET k v"), "OK");

  // Nor does the old cancellation reopen the primary during the next attempt.
  switch_until("b", 1);
  partition("a", "b");
  send_control("a1", {.kind = standby::ControlKind::cancel, .pair = pair, .attempt = 1});
  EXPECT_EQ(status("a")["role"], "demoting");
  EXPECT_EQ(order("a", "detach", {{"force", true}})["state"], "unpaired");
  EXPECT_TRUE(shows("a", "SET k w", "OK"));
}

// A promoted cluster may lack writes, which the old primary must save first.
TEST_F(SwitchoverTest, ADemotingClusterDoesNotDiscardItsDataForAPromotedOne) {
  start_pair(1);
  set_latency("a", "b", Duration::milliseconds(10));
  Post& call = switch_until("b", 1);
  partition("a", "b");
  ASSERT_TRUE(run_until([&call] { return call.closed; }));
  ASSERT_EQ(refusal(order("b", "promote")), "accepted");
  ASSERT_EQ(refusal(order("b", "detach")), "accepted");  // it no longer fences the old primary
  heal("a", "b");
  EXPECT_TRUE(run_until([this] { return status("a").dump().contains("standby detach --force"); }));
  EXPECT_THAT(refusal(follow("a", "b", {{"discard", true}})), HasSubstr("has not taken over"));
  EXPECT_EQ(status("a")["role"], "demoting");
}

TEST_F(SwitchoverTest, ThePrimaryKeepsWritingIfItCannotCallTheStandby) {
  start_pair(1);
  ASSERT_EQ(refusal(follow("b", "a", {{"advertise", {"b1:9"}}})), "accepted");
  EXPECT_THAT(refusal(order("b", "switchover")), HasSubstr("cannot call this cluster"));
  EXPECT_EQ(log_count("a", "role is now demoting"), 0U);
  EXPECT_THAT(status("a")["error"].dump(), HasSubstr("cannot call the standby"));

  ASSERT_EQ(refusal(follow("b", "a", {{"advertise", {"b1:9", "b1:6"}}})), "accepted");
  EXPECT_EQ(refusal(order("b", "switchover")), "accepted");
}

}  // namespace
}  // namespace ostraka::node::testing
