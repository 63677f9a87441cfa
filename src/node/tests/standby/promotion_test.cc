// Tests promotion, the fencing of the old primary, its lost writes and failback.
#include "cluster/standby/roles/role_state.h"
#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/protobuf.h"
#include "node/tests/standby/roles_world_test.h"
#include "port/task/task_group.h"
#include "routing/router/shard_client.h"

#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class PromotionTest : public RolesTest {
 protected:
  static constexpr int kEtcd = 30;

  etcd::StoreStatus etcd_status(const std::string& name) {
    router::ClusterRouter& router = *machine(name).node->router();
    const router::ShardClient client(router);
    port::TaskGroup tasks(*machine(name).executor);
    codec::CommandBuilder command;
    etcd::add_command(command, router.map().named("config")->id,
                      {.kind = etcd::CommandKind::status, .caller = {.is_internal = true}});
    std::optional<base::Result<std::string>> results;
    tasks.spawn(
        client.call(std::move(command), machine(name).executor->now() + Duration::seconds(5)),
        [&results](const base::Result<std::string>& given) { results = given; });
    EXPECT_TRUE(run_until([&results] { return results.has_value(); }));
    return etcd::decode<etcd::StoreStatus>(etcd::decode_shard_results(results->value())->body)
        .value();
  }
  // Promotes "b" while it is cut off, and returns the old primary's report once it is fenced.
  Json promote_and_fence() {
    EXPECT_EQ(refusal(order("b", "promote")), "accepted");
    heal("a", "b");
    EXPECT_TRUE(reaches("a", "fenced"));
    return status("a")["lost_writes"];
  }
  std::vector<Json> lines_of(const Json& lost) {
    const base::Result<std::string> text =
        port::read_whole_file(*machine(lost["node"]).files, lost["file"], 1U << 24);
    std::istringstream in(text.value_or(""));
    std::vector<Json> lines;
    for (std::string line; std::getline(in, line);) {
      lines.push_back(Json::parse(line));
    }
    EXPECT_EQ(lost["changes"], lines.size());
    return lines;
  }
  std::vector<std::string> summaries_of(const Json& lost) {
    std::vector<std::string> summaries;
    for (const Json& line : lines_of(lost)) {
      summaries.push_back(line.value("keyspace", "") + " " + line.value("op", "") + " " +
                          line.value("key", "") + "=" + line.value("new", ""));
    }
    return summaries;
  }
};

TEST_F(PromotionTest, FencesTheOldPrimarySavesItsWritesAndFailsBack) {
  start_pair(1);
  ASSERT_EQ(say("a1", "SET kept 1"), "OK");
  ASSERT_TRUE(shows("b", "GET kept", "1"));
  partition("a", "b");
  ASSERT_EQ(say("a1", R"(SET kept "\xff\n")"), "OK");
  run_for(Duration::milliseconds(5));
  ASSERT_EQ(say("a1", "MSET left 1 right 2", kBank), "OK");
  crash_cluster("a");

  const Json promoted = order("b", "promote");
  EXPECT_EQ(promoted["term"], 2);
  EXPECT_EQ(promoted["old_primary_fenced"], false);
  EXPECT_EQ(say("b1", "INCR kept"), "2");
  EXPECT_TRUE(run_until([this] { return status("b")["error"].dump().contains("not fenced"); }));

  restart("b1");  // the pending fence request is stored
  resume_cluster("a");
  heal("a", "b");
  ASSERT_TRUE(reaches("a", "fenced"));
  EXPECT_THAT(say("a1", "GET kept"), StartsWith("-LOADING"));
  EXPECT_THAT(say("a1", "SET left 3", kBank), StartsWith("-"));
  EXPECT_TRUE(run_until([this] { return status("b")["promotion"]["old_primary_fenced"] == true; }));

  const Json lost = status("a")["lost_writes"];
  EXPECT_EQ(status("a")["applied_us"], promoted["applied_us"]);
  EXPECT_EQ(lost["complete"], true);
  crash("a1");
  machine("a1").disk->crash_power(prng_);
  resume_cluster("a");
  EXPECT_THAT(summaries_of(lost),
              ElementsAre("0 put kept=/wo=", "bank put left=1", "bank put right=2"));
  const std::vector<Json> lines = lines_of(lost);
  ASSERT_EQ(lines.size(), 3U);
  EXPECT_EQ(lines[0]["new_encoding"], "base64");
  EXPECT_EQ(lines[0]["old"], "1");
  EXPECT_FALSE(lines[1].contains("last"));
  EXPECT_EQ(lines[2]["last"], true);

  EXPECT_THAT(refusal(follow("a", "b")), HasSubstr("--discard"));
  ASSERT_EQ(refusal(follow("a", "b", {{"discard", true}})), "accepted");
  ASSERT_TRUE(reaches("a", "following"));
  EXPECT_EQ(order("a", "switchover")["term"], 3);
  EXPECT_EQ(say("a1", "INCR kept"), "3");
  EXPECT_EQ(say("a1", "DBSIZE", kBank), "0");
  EXPECT_TRUE(shows("b", "GET kept", "3"));
  EXPECT_EQ(lines_of(lost).size(), 3U);
}

TEST_F(PromotionTest, EtcdRevisionsContinueInASwitchoverAndRiseInAPromotion) {
  start_pair(1);
  create_keyspace("a1", R"("name":"config","api":"etcd","database":30)");
  ASSERT_TRUE(shows("a", "SET k 1", "OK", kEtcd));
  ASSERT_TRUE(shows("b", "GET k", "1", kEtcd));
  const std::int64_t revision = etcd_status("a1").header.revision;
  ASSERT_EQ(refusal(order("b", "switchover")), "accepted");
  ASSERT_EQ(say("b1", "SET k 2", kEtcd), "OK");
  EXPECT_EQ(etcd_status("b1").header.revision, revision + 1);
  EXPECT_EQ(etcd_status("b1").compact_revision, 0);
  ASSERT_TRUE(shows("a", "GET k", "2", kEtcd));

  partition("a", "b");
  ASSERT_EQ(say("b1", "SET k 3", kEtcd), "OK");
  ASSERT_EQ(refusal(order("a", "promote")), "accepted");
  EXPECT_TRUE(shows("a", "GET k", "2", kEtcd));
  EXPECT_GT(etcd_status("a1").header.revision, revision + 1'000'000);
  EXPECT_GT(etcd_status("a1").compact_revision, revision + 2);
}

TEST_F(PromotionTest, DropsAKeyspaceWithoutACopyAndSavesAllOfIt) {
  start_pair(1);
  set_latency("a", "b", Duration::milliseconds(100));
  create_keyspace("a1", R"("name":"late","database":21)");
  ASSERT_TRUE(shows("a", "HSET h f v", "1", 21));
  ASSERT_TRUE(run_until([this] { return log_count("b", "created keyspace 'late'") > 0; }));
  partition("a", "b");

  const Json lost = promote_and_fence();
  EXPECT_EQ(status("b")["promotion"]["dropped"], Json::array({"late"}));
  EXPECT_THAT(say("b1", "SELECT 21"), StartsWith("-"));
  EXPECT_EQ(lost["missing_keyspaces"], Json::array({"late"}));
  EXPECT_THAT(summaries_of(lost), ElementsAre("late element h=v"));
}

TEST_F(PromotionTest, SavesALargeLossAndNeverReplacesAFile) {
  start_pair(1);
  const std::string taken =
      "lost/standby-" + status("a")["pair"].get<std::string>() + "-term-2.jsonl";
  ASSERT_TRUE(machine("a1").files->make_directory("lost").has_value());
  ASSERT_TRUE(port::replace_file(*machine("a1").files, taken, "earlier").has_value());
  partition("a", "b");
  for (int i = 0; i < 5; ++i) {
    const std::string script = "redis.call('SET',KEYS[1],string.rep('x',500000))";
    ASSERT_EQ(say("a1", "EVAL \"" + script + "\" 1 k" + std::to_string(i)), "");
  }
  const Json lost = promote_and_fence();
  EXPECT_GT(machine("a1").disk->contents(lost["file"]).value_or("").size(), 2U << 20);
  EXPECT_THAT(lost["file"].get<std::string>(), ::testing::EndsWith("-term-2-2.jsonl"));
  EXPECT_EQ(lines_of(lost).size(), 5U);
  EXPECT_EQ(port::read_whole_file(*machine("a1").files, taken, 100), "earlier");
}

TEST_F(PromotionTest, SaysThatRetentionHasRemovedLostWrites) {
  start_pair(1);
  ASSERT_EQ(follow("b", "a", {{"retention_ms", 10'000}})["retention_ms"], 10'000);
  partition("a", "b");
  ASSERT_EQ(say("a1", "SET trimmed 1"), "OK");
  run_for(Duration::seconds(14));
  ASSERT_EQ(say("a1", "SET retained 1"), "OK");
  const Json lost = promote_and_fence();
  EXPECT_EQ(lost["complete"], false);
  EXPECT_THAT(lost["reason"].dump(), HasSubstr("keyspaces: 0\""));
  EXPECT_THAT(summaries_of(lost), ElementsAre("0 put retained=1"));
}

TEST_F(PromotionTest, ContinuesAfterCrashesAndSavesAgainForARemovedNode) {
  start_pair(3);
  partition("a", "b");
  ASSERT_EQ(say("a1", "SET lost 1"), "OK");
  const auto crash_in_role = [this](const std::string& cluster, model::ClusterRole role) {
    const std::string leader = leader_of(cluster);
    while (machine(leader).node->router()->map().directory().standby.role != role) {
      run_for(Duration::microseconds(100));
    }
    restart(leader);
  };
  send_http("b1", "POST", "/admin/standby/promote", "{}");
  crash_in_role("b", model::ClusterRole::promoting);
  EXPECT_TRUE(shows("b", "MSET left 1 right 1", "OK", kBank));
  heal("a", "b");
  crash_in_role("a", model::ClusterRole::fenced);
  ASSERT_TRUE(reaches("a", "fenced"));

  const std::string holder = status("a")["lost_writes"]["node"];
  crash(holder);
  ASSERT_TRUE(run_until([&] {
    run_for(Duration::seconds(1));
    return is_ok(post(any_node("a"), "member/remove", Json{{"name", holder}}.dump()));
  }));
  ASSERT_TRUE(reaches("a", "fenced"));
  const Json lost = status("a")["lost_writes"];
  ASSERT_NE(lost["node"], holder);
  EXPECT_THAT(summaries_of(lost), ElementsAre("0 put lost=1"));
}

TEST_F(PromotionTest, RefusesWhileThePrimaryAnswersUnlessForced) {
  start_pair(1);
  EXPECT_THAT(refusal(order("a", "promote")), HasSubstr("on the standby"));
  EXPECT_THAT(refusal(order("b", "promote")), HasSubstr("switchover"));
  EXPECT_EQ(status("b")["role"], "standby");
  EXPECT_EQ(order("b", "promote", {{"force", true}})["old_primary_fenced"], true);
  ASSERT_TRUE(reaches("a", "fenced"));
  EXPECT_EQ(status("a")["lost_writes"]["changes"], 0);
  EXPECT_TRUE(status("a")["lost_writes"]["file"].is_null());

  EXPECT_THAT(refusal(order("a", "detach")), HasSubstr("--force"));
  EXPECT_EQ(order("a", "detach", {{"force", true}})["state"], "unpaired");
  EXPECT_EQ(say("a1", "MSET left 1 right 1", kBank), "OK");
}

TEST_F(PromotionTest, RefusesWithoutAConsistentCopy) {
  start_cluster("a", 1);
  start_cluster("b", 1);
  set_latency("a", "b", Duration::milliseconds(100));
  ASSERT_EQ(follow("b", "a")["state"], "copying");
  partition("a", "b");
  EXPECT_THAT(refusal(order("b", "promote", {{"force", true}})),
              HasSubstr("never became consistent"));
  EXPECT_THAT(refusal(order("b", "switchover")), HasSubstr("not ready"));
  EXPECT_THAT(say("b1", "GET k"), StartsWith("-LOADING"));
}

}  // namespace
}  // namespace ostraka::node::testing
