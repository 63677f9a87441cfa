// Tests `ostraka recover` and `shard recover` in a primary and in its standby. Either may lose
// acknowledged writes, and the clusters must then never differ unnoticed.
#include "node/survivor.h"
#include "node/tests/standby/following_test.h"

#include <optional>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// More than the tolerated clock skew, so that a survivor's own clock does not cover its loss.
constexpr Duration kSurvivorLag = Duration::seconds(20);

class PairedRecoveryTest : public FollowingTest {
 protected:
  void pair_with_one_shard(std::size_t primary_size, std::size_t standby_size) {
    start_cluster("a", primary_size);
    start_cluster("b", standby_size);
    create_keyspace("a1", R"("name":"orders","database":17,"partition":"range")");
    follow();
    write_and_replicate(kOrders, "SET k old");
  }
  void write_and_replicate(int database, const std::string& line) {
    await_reply("a", line, database, "OK");
    catch_up();
  }
  void await_reply(const std::string& cluster, const std::string& line, int database,
                   const std::string& prefix) {
    std::string reply;
    ASSERT_TRUE(run_until([&] {
      run_for(Duration::milliseconds(100));
      return (reply = say(leader_of(cluster), line, database)).starts_with(prefix);
    })) << line
        << ": " << reply;
  }
  Json await_status(const std::string& cluster, const std::string& text) {
    std::string response;
    EXPECT_TRUE(run_until([&] {
      run_for(Duration::milliseconds(100));
      return (response = http(leader_of(cluster), "GET", "/admin/standby")).contains(text);
    })) << response;
    return Json::parse(response.substr(response.find("\r\n\r\n")));
  }

  Names holders_of_orders(const std::string& cluster) {
    const model::ShardId shard = router_of(leader_of(cluster)).map().directory().shards.front().id;
    Names holders = nodes_of(cluster);
    std::erase_if(holders, [&](const auto& name) {
      return machine(name).node->store()->find(shard) == nullptr;
    });
    return holders;
  }
  // The first holder is down, and becomes the survivor.
  void recover_orders(const std::string& cluster, const Names& holders) {
    crash(holders.at(1));
    crash(holders.at(2));
    start(holders.at(0));
    recover_shards(cluster);
  }
  void recover_shards(const std::string& cluster) {
    run_for(Duration::seconds(12));
    order(cluster, "shard/recover", {{"recover", true}, {"force", true}});
  }
  // `ostraka recover` on the third node of a cluster, which is down. The other two are lost.
  void recover_third_node(const std::string& cluster) {
    crash(cluster + "1");
    crash(cluster + "2");
    Machine& survivor = machine(cluster + "3");
    {
      sim_ports::SimExecutor executor(scheduler_, survivor.clock, prng_.next());
      const std::unique_ptr<port::FileSystem> files = survivor.disk->open_process();
      const auto open_engine = [](port::FileSystem& disk, port::Executor& reactor) {
        return engine_memory::open(disk, reactor, {});
      };
      const auto recovery = Survivor::open(executor, *files, open_engine, {}, prng_.next());
      ASSERT_TRUE(recovery.has_value()) << recovery.error().to_string();
      bool is_done = false;
      (*recovery)->recover([&is_done](const base::Status& done) { is_done = done.has_value(); });
      ASSERT_TRUE(run_until([&is_done] { return is_done; }));
    }
    ASSERT_TRUE(survivor.start({}, prng_.next()).has_value());
  }
  // The standby "b" continues from a node that lacks a write which it had confirmed.
  void damage_standby() {
    pair_with_one_shard(1, 3);
    crash("b3");
    write_and_replicate(kOrders, "SET k new");
    write_and_replicate(0, "SET k new");
    recover_third_node("b");
    recover_shards("b");
    await_state("stopped");
  }
  void expect_new_copy_to_help() {
    follow({{"discard", true}});
    write_and_replicate(kOrders, "SET later 1");
    expect_equal({0, kOrders});
  }
};

TEST_F(PairedRecoveryTest, ARecoveredShardOfThePrimaryStopsTheStandby) {
  pair_with_one_shard(5, 1);
  const Names holders = holders_of_orders("a");
  crash(holders.at(0));
  run_for(kSurvivorLag);
  write_and_replicate(kOrders, "SET k new");
  recover_orders("a", holders);
  await_reply("a", "GET k", kOrders, "old");
  await_reply("a", "SET after 1", kOrders, "OK");

  await_state("stopped");
  EXPECT_EQ(say("b1", "MGET k after", kOrders), "new");
  EXPECT_THAT(post("b1", "standby/switchover", "{}"), HasSubstr("not ready"));
  await_status("a", "no longer has the next changes");
  expect_new_copy_to_help();
}

TEST_F(PairedRecoveryTest, ARecoveredMetaShardOfThePrimaryStopsTheStandby) {
  start_cluster("a", 3);
  start_cluster("b", 1);
  follow();
  write_and_replicate(0, "SET k old");
  crash("a3");
  run_for(kSurvivorLag);
  write_and_replicate(0, "SET k new");
  recover_third_node("a");
  await_reply("a", "SET after 1", 0, "OK");

  await_state("stopped");
  EXPECT_EQ(say("a3", "GET k"), "old");
  EXPECT_EQ(say("b1", "MGET k after"), "new");
}

// Until "orders" is recovered too, no pull reaches the change logs.
TEST_F(PairedRecoveryTest, TheStandbyKeepsAKeyspaceThatThePrimaryHasLost) {
  pair_with_one_shard(3, 1);
  crash("a3");
  run_for(kSurvivorLag);
  create_keyspace(leader_of("a"), R"("name":"late","database":18,"replicas":1,"shards":1)");
  write_and_replicate(18, "SET only here");
  recover_third_node("a");
  recover_shards("a");
  ASSERT_EQ(keyspace_in("a", "late"), nullptr);

  await_state("stopped");
  EXPECT_EQ(say("b1", "GET only", 18), "here");
  order("b", "standby/promote", {{"force", true}});
  EXPECT_EQ(say("b1", "APPEND only !", 18), "5");
  EXPECT_EQ(await_status("a", R"("state":"fenced")")["lost_writes"]["complete"], false);
}

TEST_F(PairedRecoveryTest, ARecoveredStandbyHidesItsCopyUntilItHasANewOne) {
  damage_standby();
  EXPECT_THAT(standby_status().value("error", ""), HasSubstr("unsafe recovery"));
  await_reply("b", "GET k", 0, "-LOADING");
  await_reply("b", "GET k", kOrders, "-LOADING");
  EXPECT_THAT(post("b3", "standby/switchover", "{}"), HasSubstr("not ready"));
  expect_new_copy_to_help();
}

TEST_F(PairedRecoveryTest, AForcedPromotionOfADamagedCopyMakesTheLostWritesIncomplete) {
  pair_with_one_shard(1, 5);
  const Names holders = holders_of_orders("b");
  crash(holders.at(0));
  write_and_replicate(kOrders, "SET k new");
  partition("a", "b");
  recover_orders("b", holders);
  await_state("stopped");
  EXPECT_THAT(post(leader_of("b"), "standby/promote", "{}"), HasSubstr("--force"));
  EXPECT_EQ(standby_status()["role"], "standby");

  order("b", "standby/promote", {{"force", true}});
  EXPECT_EQ(say(leader_of("b"), "SET k newer GET", kOrders), "old");
  heal("a", "b");
  // The write is before the promotion's timestamp, so it is in no file.
  const Json lost = await_status("a", R"("state":"fenced")")["lost_writes"];
  EXPECT_EQ(lost["complete"], false);
  EXPECT_THAT(lost["reason"].dump(), HasSubstr("damaged"));
  order("a", "standby/detach", {{"force", true}});
  EXPECT_EQ(say("a1", "GET k", kOrders), "new");
}

TEST_F(PairedRecoveryTest, AStandbyWithARecoveredMetaShardIsPromotedOnlyByForce) {
  damage_standby();
  crash("a1");
  EXPECT_THAT(post("b3", "standby/promote", "{}"), HasSubstr("--force"));
  order("b", "standby/promote", {{"force", true}});
  EXPECT_EQ(say("b3", "SET k newer GET", kOrders), "old");
  EXPECT_EQ(say("b3", "SET k newer GET"), "");
  start("a1");
  EXPECT_EQ(await_status("a", R"("state":"fenced")")["lost_writes"]["complete"], false);
}

// The survivor has missed the closing of its fence too, so the shard itself notes no loss.
TEST_F(PairedRecoveryTest, APrimaryThatLosesWritesBeforeTheHandoverNeedsANewCopy) {
  pair_with_one_shard(5, 1);
  set_latency("a", "b", Duration::milliseconds(20));
  const Names holders = holders_of_orders("a");
  crash(holders.at(0));
  write_and_replicate(kOrders, "SET k new");
  const Post& switchover = send_http("b1", "POST", "/admin/standby/switchover", "{}");
  while (router_of("b1").map().directory().standby.role != model::ClusterRole::primary) {
    ASSERT_FALSE(switchover.closed) << switchover.answer;
    run_for(Duration::microseconds(100));
  }
  partition("a", "b");
  recover_orders("a", holders);
  await_reply("a", "GET k", kOrders, "old");
  run_for(Duration::seconds(2));
  await_status("a", R"("role":"demoting")");

  heal("a", "b");
  EXPECT_THAT(await_status("a", R"("state":"stopped")")["error"].dump(), HasSubstr("recovery"));
  await_reply("a", "GET k", kOrders, "-LOADING");
  order("a", "standby/follow", {{"of", {"b1:6"}}, {"discard", true}});
  await_reply("a", "GET k", kOrders, "new");
}

TEST_F(PairedRecoveryTest, BothClustersReportASurvivorThatHasMissedASwitchover) {
  start_cluster("a", 3);
  start_cluster("b", 1);
  follow();
  write_and_replicate(0, "SET k old");
  crash("a3");
  order("b", "standby/switchover", Json::object());
  await_status("a", R"("state":"following")");
  recover_third_node("a");
  EXPECT_EQ(await_status("a", "in term 2, not 1")["role"], "primary");
  EXPECT_EQ(await_status("b", "in term 1, not 2")["role"], "primary");

  order("a", "standby/detach", Json::object());
  order("b", "standby/detach", Json::object());
  EXPECT_THAT(say("b1", "SET k new"), StartsWith("OK"));
  order("a", "standby/follow", {{"of", {"b1:6"}}, {"discard", true}});
  await_reply("a", "GET k", 0, "new");
}

}  // namespace
}  // namespace ostraka::node::testing
