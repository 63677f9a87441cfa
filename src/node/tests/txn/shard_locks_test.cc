// Tests shard locks: transactions and scripts whose commands do not name their keys, in a sharded
// database.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ShardLockTransactions : public RedisWorldTest {
 protected:
  // Returns the reply to EXEC.
  std::string exec(std::size_t client, Lines lines) {
    lines.insert(lines.begin(), "MULTI");
    lines.emplace_back("EXEC");
    return pipeline(client, lines).back();
  }
};

TEST_F(ShardLockTransactions, ScansSeeAllShardsAndTheWritesBeforeThem) {
  say(0, "MSET a1 1 b1 1 c1 1 d1 1");
  EXPECT_EQ(exec(0, {"DBSIZE"}), "4");
  EXPECT_EQ(exec(0, {"KEYS *"}), "a1 b1 c1 d1");
  EXPECT_EQ(exec(0, {"DEL b1", "SET a2 1", "SET d1 2", "RPUSH c2 x", "DBSIZE", "KEYS *2", "KEYS *",
                     "LPOP c2", "DBSIZE"}),
            "1 OK OK 1 5 a2 c2 a1 a2 c1 c2 d1 x 4");
  EXPECT_EQ(say(1, "KEYS *"), "a1 a2 c1 d1");
  EXPECT_EQ(exec(0, {"DEL a1 a2 d1", "RANDOMKEY", "DEL c1", "SET b7 1", "RANDOMKEY"}),
            "3 c1 1 OK b7");
}

TEST_F(ShardLockTransactions, PlainScansLockNoShard) {
  say(0, "SET a 1");
  EXPECT_THAT(pipeline(0, {"SCAN 0 COUNT 1000000", "KEYS *", "DBSIZE", "RANDOMKEY"}),
              ElementsAre(HasSubstr(" a"), "a", "1", "a"));
  EXPECT_EQ(router_status().counters.transactions, 0U);
}

TEST_F(ShardLockTransactions, ScansThatMissAShardLockNoOther) {
  create(R"("name":"lone","database":18,"partition":"range","split_at":["m"],"replicas":1)");
  const router::ShardMap& map = machines_[*leader()]->node->router()->map();
  const auto shards = map.shards(map.database(18)->id);
  const std::size_t kept = shards[0].replica_nodes.front().node.value() - 1;
  const std::size_t lost = shards[1].replica_nodes.front().node.value() - 1;
  ASSERT_NE(kept, lost);
  const std::array clients{kept, connect(kept), connect(kept)};
  for (const std::size_t client : clients) {
    ASSERT_THAT(pipeline(client, {"SELECT 18", "MSET a 1 z 1"}), ElementsAre("OK", "OK"));
  }
  machines_[lost]->crash();
  for (const std::size_t client : {clients[1], clients[2]}) {
    scheduler_.run_until(scheduler_.now() + Duration::seconds(3));
    send(client, {"DBSIZE"});
  }
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(2'500));  // the first has failed
  const base::Instant began = scheduler_.now();
  EXPECT_EQ(say(kept, "INCR a"), "2");
  EXPECT_LT(scheduler_.now() - began, Duration::milliseconds(500));
}

TEST_F(ShardLockTransactions, AFlushIsOrderedBetweenEarlierAndLaterWrites) {
  pipeline(0, {"MSET a1 1 b1 1 c1 1 d1 1", "SELECT 0", "SET home 1", "SELECT 17"});
  EXPECT_EQ(exec(0, {"INCR a1", "SET b2 1", "FLUSHDB", "EXISTS a1 b1 b2", "INCR c1", "SET d2 2",
                     "KEYS *"}),
            "2 OK OK 0 1 OK c1 d2");
  EXPECT_THAT(pipeline(1, {"KEYS *", "MGET c1 d2"}), ElementsAre("c1 d2", "1 2"));
  EXPECT_EQ(exec(0, {"FLUSHALL", "SET a3 1", "SELECT 0", "INCR home", "SELECT 17"}),
            "OK OK OK 1 OK");
  EXPECT_THAT(pipeline(1, {"KEYS *", "SELECT 0", "GET home"}), ElementsAre("a3", "OK", "1"));
}

TEST_F(ShardLockTransactions, AWatchedKeyStopsTheFlushAndNothingStaysLocked) {
  pipeline(0, {"MSET a 1 d 1", "WATCH d"});
  say(1, "SET d 2");
  EXPECT_EQ(exec(0, {"FLUSHDB", "SET b 1"}), "");
  EXPECT_EQ(say(1, "MGET a d"), "1 2");
  EXPECT_EQ(router_status().counters.settled, 0U);
}

TEST_F(ShardLockTransactions, ScriptsScanAndFlush) {
  say(0, "MSET a:x 1 b:x 1 c:y 1 d:x 1");
  EXPECT_EQ(say(0, R"lua(EVAL "local all = redis.call('keys', '*:x') )lua"
                   R"lua(for _, key in ipairs(all) do redis.call('del', key) end )lua"
                   R"lua(return {#all, redis.call('dbsize')}" 0)lua"),
            "3 1");
  EXPECT_EQ(say(0, R"lua(EVAL "redis.call('set', 'a', 1) local at, n = '0', 0 repeat )lua"
                   R"lua(local page = redis.call('scan', at) at = page[1] n = n + #page[2] )lua"
                   R"lua(until at == '0' redis.call('flushdb') redis.call('set', 'd', n)" 1 a)lua"),
            "");
  EXPECT_THAT(pipeline(1, {"KEYS *", "GET d"}), ElementsAre("d", "2"));
  EXPECT_THAT(
      pipeline(0, {"OSTRAKA.BEGIN CONNECTION", R"lua(EVAL "return redis.call('dbsize')" 0)lua"}),
      ElementsAre("OK", HasSubstr("only keys that its commands name")));
}

// Each concurrent writer keeps the number of keys constant.
TEST_F(ShardLockTransactions, ACountIsOfOneSnapshot) {
  say(0, "MSET a1 1 c1 1");
  Lines one;
  Lines other;
  for (int i = 0; i < 15; ++i) {
    one.insert(one.end(), {"RENAME a1 d1", "RENAME d1 a1"});
    other.insert(other.end(), {"RENAME c1 b1", "RENAME b1 c1"});
  }
  send(1, one);
  send(2, other);
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(exec(0, {"DBSIZE"}), "2");
  }
  EXPECT_THAT(answers(1, one.size()), ::testing::Each("OK"));
  EXPECT_THAT(answers(2, other.size()), ::testing::Each("OK"));
}

TEST_F(ShardLockTransactions, AScriptOfDatabaseZeroReachesOneInShards) {
  const std::string script =
      R"lua(EVAL "redis.call('incr', 'n') return redis.call('move', 'n', 17)" 0)lua";
  say(0, "SELECT 0");
  EXPECT_EQ(say(0, script), "1");
  EXPECT_EQ(say(1, "GET n"), "1");
  say(1, "DEL n");
  EXPECT_THAT(pipeline(0, {"SET n 2", script, "INCR n", "GET n"}),
              ElementsAre("OK", "1", "1", "1"));
  EXPECT_EQ(say(1, "GETDEL n"), "3");
  EXPECT_THAT(pipeline(0, {R"lua(EVAL "return redis.call(unpack(ARGV))" 0 MOVE n 17)lua", "GET n"}),
              ElementsAre("1", ""));
  // This MOVE cannot be predicted from the script's text; if retried, it would run after the SET.
  EXPECT_THAT(
      pipeline(0, {R"lua(EVAL "redis.call('mo' .. 've', 'n', 17)" 0)lua", "SET n 5", "GET n"}),
      ElementsAre(HasSubstr("wait for its reply"), "OK", "5"));
}

constexpr const char* kCountMetaShard =
    R"lua(EVAL "redis.call('select', 0) redis.call('set', 'own', 1) )lua"
    R"lua(local all, n = redis.call('keys', 'h*'), redis.call('dbsize') )lua"
    R"lua(redis.call('select', 17) redis.call('mset', 'a', #all, 'd', n) return all" 1 a)lua";

TEST_F(ShardLockTransactions, ACrossShardScriptScansAnEntireDatabase) {
  pipeline(0, {"SELECT 0", "MSET h1 1 h2 1 other 1", "SELECT 17"});
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(say(0, kCountMetaShard), "h1 h2");
    EXPECT_EQ(say(1, "MGET a d"), "2 4");
  }
}

TEST_F(ShardLockTransactions, TheCommitOfAScriptScansOnlySoFar) {
  EXPECT_THAT(say(0, R"lua(EVAL "redis.call('set', 'a', 1) redis.call('select', 0) )lua"
                     R"lua(for i = 1, 201 do redis.call('keys', '*') end" 1 a)lua"),
              HasSubstr("walks 200000 keys of databases 0 to 15 at most"));
  EXPECT_EQ(say(1, "EXISTS a"), "0");
}

// A client that adds a key without seeing the script's write is serialised before the script.
TEST_F(ShardLockTransactions, AKeyAddedAfterAFullScanRunsTheScriptAgain) {
  pipeline(1, {"SELECT 0", "SET h1 1"});
  const auto overtaken = [this](const std::string& scan, const std::string& write) {
    say(1, "DEL done");
    send(0,
         {R"lua(EVAL "redis.call('select', 0) local seen = redis.call()lua" + scan +
          R"lua() redis.call('set', 'done', 1) redis.call('select', 17) )lua"
          R"lua(for i = 1, 30 do redis.call('mget', 'b' .. i, 'c', 'd') end return seen" 1 a)lua"});
    scheduler_.run_until(scheduler_.now() + Duration::milliseconds(10));
    EXPECT_EQ(exec(1, {"EXISTS done", write}), "0 1");
    return answers(0, 1).front();
  };
  EXPECT_EQ(overtaken("'keys', 'h*'", "SETNX h2 1"), "h1 h2");
  EXPECT_EQ(overtaken("'keys', 'h*'", "RENAMENX h2 h3"), "h1 h3");
  EXPECT_EQ(overtaken("'dbsize'", "DEL h1"), "1");
  EXPECT_EQ(router_status().counters.conflicts, 3U);
  EXPECT_EQ(overtaken("'keys', 'h*'", "SETNX other 1"), "h3");
  EXPECT_EQ(router_status().counters.conflicts, 3U);
}

TEST_F(ShardLockTransactions, DatabasesInShardsAreSwapped) {
  pipeline(0, {"MSET a 1 both cut", "RPUSH d x y", "EXPIRE d 1000", "SELECT 0",
               "MSET home 1 both whole", "HSET c f v"});
  EXPECT_THAT(pipeline(2, {"WATCH c"}), ElementsAre("OK"));
  EXPECT_THAT(pipeline(0, {"SWAPDB 0 17", "KEYS *", "GET both", "LRANGE d 0 -1", "PERSIST d"}),
              ElementsAre("OK", "a both d", "cut", "x y", "1"));
  EXPECT_THAT(pipeline(1, {"KEYS *", "GET both", "HGET c f"}),
              ElementsAre("both c home", "whole", "v"));
  EXPECT_EQ(exec(2, {"SET b 1"}), "");
  EXPECT_EQ(exec(1, {"SET b 2", "SWAPDB 17 0", "SWAPDB 17 17", "KEYS *", "SWAPDB 0 1", "SELECT 1",
                     "KEYS *", "SELECT 17"}),
            "OK OK OK a both d OK OK b both c home OK");
  EXPECT_EQ(say(1, R"lua(EVAL "redis.call('swapdb', 2, 17) return redis.call('dbsize')" 1 a)lua"),
            "0");
  EXPECT_THAT(pipeline(0, {"DBSIZE", "SELECT 2", "KEYS *"}), ElementsAre("0", "OK", "a both d"));
}

}  // namespace
}  // namespace ostraka::node::testing
