// Tests that a standby gets exactly the data of its primary.
#include "base/plant_bug.h"
#include "cluster/standby/source/confirmation.h"
#include "node/tests/standby/following_test.h"
#include "platform/sim_ports/sim_object_store.h"

#include <sstream>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class FollowDataTest : public FollowingTest {
 protected:
  // Writes of all types. Applying one twice or not at all would show.
  static Names mixed_writes(int round) {
    Names lines;
    for (const char* const line :
         {"INCR {0}count", "APPEND {0}text {1},", "SET {0}s{2} {1} EX 9000", "RPUSH {0}list {1} x",
          "LPOP {0}list", "HSET {0}hash f{2} {1}", "HEXPIRE {0}hash 9000 FIELDS 1 f{2}",
          "SADD {0}set {1}", "SREM {0}set {2}", "ZINCRBY {0}zset {1} m{2}", "XADD {0}log * n {1}",
          "SETRANGE {0}wide {1}000 x", "PFADD {0}hll {1}", "DEL {0}s{3}"}) {
      lines.push_back(fmt::format(fmt::runtime(line), round % 2 == 0 ? "a" : "z", round, round % 7,
                                  (round + 3) % 7));
    }
    return lines;
  }

  void open_bank() {
    write(0, {"SET cash 100"});
    write(kOrders, {"MSET a 100 g 100 p 100 z 100"});
  }
  // Transfers between the meta shard and both halves of "orders", while the standby is audited.
  // Returns how many audits saw a wrong total.
  int run_bank(int audits) {
    RedisClient& teller = connect("a1");
    int wrong = 0;
    for (int i = 0; i < audits; ++i) {
      if (i == 0 || teller.answers().size() == 7) {
        teller.send(
            fmt::format("MULTI\r\nSELECT 0\r\nINCRBY cash {0}\r\nSELECT 17\r\nINCRBY {1} "
                        "{0}\r\nDECRBY {2} {3}\r\nEXEC",
                        i + 1, i % 2 == 0 ? "a" : "g", i % 3 == 0 ? "p" : "z", 2 * (i + 1)));
      }
      const Names audit = pipeline(nodes_of("b").back(), 0,
                                   {"MULTI", "GET cash", "SELECT 17", "MGET a g p z", "EXEC"});
      std::istringstream values(audit.back());
      int total = 0;
      for (std::string value; values >> value;) {
        total += value == "OK" ? 0 : std::stoi(value);
      }
      wrong += total == 500 ? 0 : 1;
    }
    return wrong;
  }
  void reshape(const std::string& cluster, const std::string& path, std::size_t shards) {
    const model::KeyspaceId orders = keyspace_in(cluster, "orders")->id;
    const auto current = [&] { return router_of(leader_of(cluster)).map().shards(orders); };
    Json body{{"shard", current().front().id.value()}};
    if (path == "shard/split") {
      body["at"] = cluster == "a" ? "c" : "h";
    }
    send_http(leader_of(cluster), "POST", "/admin/" + path, body.dump());
    EXPECT_TRUE(run_until([&] {
      EXPECT_EQ(run_bank(5), 0);
      return current().size() == shards;
    })) << cluster
        << " " << path;
  }
  std::uint64_t entries_of(const std::string& node) {
    std::uint64_t entries =
        machine(node).node->store()->find(model::kMetaShard)->status().applied.value();
    for (const model::ShardRecord& shard : router_of(node).map().directory().shards) {
      entries += machine(node).node->store()->find(shard.id)->status().applied.value();
    }
    return entries;
  }
};

TEST_F(FollowDataTest, CopiesAllTypesWhileTheyAreWritten) {
  start_clusters(1, 1);
  create_keyspace("a1", R"("name":"slots","database":18,"shards":3)");
  int round = 0;
  const auto write_round = [&] {
    ++round;
    for (const int database : {0, 5, kOrders, 18}) {
      write(database, mixed_writes(round));
    }
  };
  write_round();
  write_round();
  write(kOrders, {"XGROUP CREATE alog g 0", "XREADGROUP GROUP g c STREAMS alog >"});
  set_latency("a", "b", Duration::milliseconds(10));
  begin_following();
  ASSERT_TRUE(run_until([&] {
    write_round();
    return progress().is_consistent;
  })) << standby_status().dump();
  write(kOrders, {"XREADGROUP GROUP g d STREAMS alog >"});
  write_round();
  expect_equal({0, 5, kOrders, 18});
  EXPECT_EQ(contents("b", 18).size(), contents("b", 0).size());
  EXPECT_THAT(say("b1", "SET k v", kOrders), HasSubstr("READONLY"));
}

TEST_F(FollowDataTest, TheBankBalancesAtEveryReadWhileBothSidesSplitAndMerge) {
  start_clusters(1, 1);
  open_bank();
  follow();
  reshape("a", "shard/split", 3);
  reshape("b", "shard/split", 3);
  reshape("a", "shard/merge", 2);
  reshape("b", "shard/merge", 2);
  EXPECT_EQ(run_bank(60), 0);
  expect_equal({0, kOrders});
  EXPECT_NE(say("b1", "GET cash"), "100");
}

TEST_F(FollowDataTest, TheBankCatchesAStandbyThatAppliesByKeyspace) {
  start_clusters(1, 3);
  open_bank();
  follow();
  const base::PlantBug bug(base::PlantedBug::standby_applies_by_keyspace);
  EXPECT_TRUE(run_until([this] { return run_bank(10) > 0; }, Duration::seconds(10)));
}

TEST_F(FollowDataTest, FollowsRenamesFlushesAndSwaps) {
  start_clusters(1, 1);
  create_keyspace("a1", R"("name":"slots","database":18,"shards":3)");
  follow();
  const std::vector databases{0, 1, 2, kOrders, 18};
  for (const int database : databases) {
    write(database, mixed_writes(2));
    write(database, {fmt::format("SET own{} v", database), "RENAME awide zwide",
                     "RENAME alist blist", "COPY ahash zhash"});
  }
  expect_equal(databases);
  write(0, {"MULTI", "SET x 0", "SWAPDB 0 1", "APPEND x 1", "SWAPDB 1 2", "SELECT 2", "APPEND x 2",
            "MOVE own0 0", "EXEC", "SWAPDB 17 18"});
  expect_equal(databases);
  write(kOrders, {"MULTI", "MSET early 1 zearly 1", "FLUSHDB", "MSET late 2 zlate 2", "EXEC"});
  write(18, {"FLUSHDB", "SET after 1"});
  write(1, {"FLUSHDB"});
  expect_equal(databases);
  EXPECT_EQ(say("b1", "DBSIZE", kOrders), "2");
  write(0, {"FLUSHALL", "SET last 1"});
  expect_equal(databases);
  EXPECT_EQ(say("b1", "DBSIZE", 2), "0");
}

TEST_F(FollowDataTest, FollowsFunctionsButNotWhatTheStandbyHad) {
  start_clusters(1, 1);
  const auto library = [](const std::string& name, int result) {
    return fmt::format(
        R"lua(FUNCTION LOAD REPLACE "#!lua name={0}\nredis.register_function{{)lua"
        R"lua(function_name='{0}',callback=function() return {1} end,flags={{'no-writes'}}}}")lua",
        name, result);
  };
  write(0, {library("f", 1)});
  EXPECT_EQ(say("b1", library("old", 9)), "old");
  EXPECT_EQ(say("b1", "SET old 1", 3), "OK");
  follow({{"discard", true}});
  EXPECT_EQ(say("b1", "FCALL_RO f 0"), "1");
  EXPECT_THAT(say("b1", "FCALL_RO old 0"), HasSubstr("not found"));
  EXPECT_EQ(say("b1", "DBSIZE", 3), "0");
  write(0, {library("f", 2)});
  catch_up();
  EXPECT_EQ(say("b1", "FCALL_RO f 0"), "2");
  write(0, {"FUNCTION FLUSH"});
  catch_up();
  EXPECT_THAT(say("b1", "FCALL_RO f 0"), HasSubstr("not found"));
}

TEST_F(FollowDataTest, AKeyThatIsPersistedInTimeSurvivesOnALaggingStandby) {
  start_clusters(1, 1);
  follow();
  for (const int database : {0, kOrders}) {
    write(database, {"RPUSH kept a b", "PEXPIRE kept 2000", "SET gone v PX 2000"});
  }
  catch_up();
  partition("a", "b");
  for (const int database : {0, kOrders}) {
    write(database, {"PERSIST kept", "RPUSH kept c"});
  }
  run_for(Duration::seconds(4));
  EXPECT_GE(standby_status()["lag_ms"], 4'000);
  EXPECT_EQ(say("b1", "EXISTS kept gone", kOrders), "0");
  heal("a", "b");
  expect_equal({0, kOrders});
  EXPECT_EQ(say("b1", "LRANGE kept 0 -1", kOrders), "a b c");
}

TEST_F(FollowDataTest, TheLagIsAFewRoundTripsWhateverTheClocksShow) {
  start_clusters(1, 1);
  machine("b1").clock.jump_wall(Duration::seconds(3'600));
  set_latency("a", "b", Duration::milliseconds(40));
  follow();
  catch_up();
  for (int i = 1; i <= 5; ++i) {
    write(kOrders, {"INCR n"});
    EXPECT_TRUE(run_until([&] { return say("b1", "GET n", kOrders) == std::to_string(i); },
                          Duration::milliseconds(200)));
    const std::int64_t lag_ms = standby_status()["lag_ms"];
    EXPECT_GE(lag_ms, 40);
    EXPECT_LT(lag_ms, 300);
  }
}

// The source closes idle shards ahead of time, so their next writes get timestamps in the future.
TEST_F(FollowDataTest, FollowsWritesToShardsThatWereClosedAheadAndToANewKeyspace) {
  start_clusters(1, 1);
  create_keyspace("a1", R"("name":"wide","database":18,"shards":16)");
  follow();
  run_for(Duration::seconds(11));
  for (int round = 1; round <= 4; ++round) {
    write(kOrders, {"INCR busy"});
    run_for(Duration::milliseconds(20));
    if (round == 2) {
      create_keyspace("a1", R"("name":"late","database":19,"shards":2)");
    }
    write(round < 3 ? 18 : 19, mixed_writes(round));
    write(0, {"INCR n"});
  }
  expect_equal({0, kOrders, 18, 19});
}

TEST_F(FollowDataTest, AClusterThatAttachesTheStoreOfALostStandbyAcceptsWrites) {
  auto store = std::make_shared<sim_ports::SimObjectStore>();
  for (const char* const cluster : {"a", "b", "c"}) {
    start_cluster(cluster, 1, [this, &store](const std::string& name, Options& options) {
      options.tables.flush_after = Duration::seconds(1);
      machine(name).open_store = [&store](const std::string&) { return store; };
    });
  }
  order("a", "store/add", {{"name", "cold"}, {"url", "s3://bucket"}});
  create_keyspace("a1",
                  R"("name":"orders","database":17,"shards":1,"storage":"shared","store":"cold")");
  const auto folder_of = [&](const std::string& node) {
    return router_of(node).map().directory().stores.by_name.at("cold").folder;
  };
  order("b", "store/add", {{"name", "cold"}, {"url", "s3://bucket"}});
  follow();
  write(kOrders, {"SET n 41"});
  catch_up();
  run_for(Duration::seconds(5));
  const std::string folder = folder_of("b1");
  crash("a1");
  crash("b1");
  order("c", "store/attach", {{"url", "s3://bucket"}, {"folder", folder}, {"attach", true}});
  ASSERT_TRUE(run_until([this] { return say("c1", "GET n", kOrders) == "41"; }));
  EXPECT_EQ(say("c1", "INCR n", kOrders), "42");
}

TEST_F(FollowDataTest, AnIdlePairHasConfirmedEverythingAndWritesNothing) {
  start_clusters(1, 1);
  follow();
  write(kOrders, {"SET k v"});
  run_for(Duration::seconds(4));
  const standby::Confirmation confirmed =
      standby::confirmation_of_results(ask("a1", standby::confirmation_read_command()).value())
          .value();
  EXPECT_TRUE(confirmed.covers(keyspace_in("a", "orders")->id, progress().applied));
  const auto before = std::pair(entries_of("a1"), entries_of("b1"));
  run_for(Duration::seconds(7));
  EXPECT_EQ(std::pair(entries_of("a1"), entries_of("b1")), before);
  EXPECT_LT(standby_status()["lag_ms"], 300);
}

}  // namespace
}  // namespace ostraka::node::testing
