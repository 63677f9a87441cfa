// Tests size limits and eviction on whole nodes. In database 17, keys that start with a, b, c and d
// are in different shards.
#include "node/tests/fixtures/redis_world_test.h"
#include "storage/kv/evictor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr const char* kOom = "-OOM command not allowed when used memory > 'maxmemory'.";

class CacheDatabases : public RedisWorldTest {
 protected:
  void select(const std::string& database) {
    for (std::size_t client = 0; client < 3; ++client) {
      ASSERT_TRUE(run_until([&] { return say(client, "SELECT " + database) == "OK"; }));
    }
  }
  void limit(int bytes, const std::string& policy) {
    ASSERT_EQ(
        say(0, "CONFIG SET maxmemory " + std::to_string(bytes) + " maxmemory-policy " + policy),
        "OK");
  }
  // Each key has 100 bytes with its value.
  static Lines sets(const std::string& prefix, int count, const std::string& options = "") {
    Lines lines;
    for (int i = 0; i < count; ++i) {
      const std::string key = prefix + std::to_string(i);
      lines.push_back("SET " + key + " " + std::string(100 - key.size(), 'v') + options);
    }
    return lines;
  }
  void write(const std::string& prefix, int count, const std::string& options = "") {
    ASSERT_THAT(pipeline(writer_, sets(prefix, count, options)), Each("OK"));
  }
  int present(const std::string& prefix, int count) {
    std::string line = "EXISTS";
    for (int i = 0; i < count; ++i) {
      line += " " + prefix + std::to_string(i);
    }
    return std::stoi(say(writer_, line));
  }
  // -1 if INFO lacks the field.
  std::int64_t info(const std::string& field) {
    const std::string text = say(writer_, "INFO");
    const std::size_t at = text.find("\n" + field + ":");
    return at == std::string::npos ? -1 : std::stoll(text.substr(at + field.size() + 2));
  }
  // The size is the true size, and lies in this range.
  bool settles_between(std::int64_t least, std::int64_t most) {
    return run_until([&] {
      const std::int64_t used = info("used_memory_database");
      return used >= least && used <= most && say(writer_, "DBSIZE") == std::to_string(used / 100);
    });
  }
  void order(const std::string& what, const std::string& body) {
    std::string answer;
    ASSERT_TRUE(run_until([&] {
      answer = answer.contains(" 200 ") ? answer : post(1, what, body);
      return answer.contains(" 200 ");
    })) << answer;
  }
  std::size_t shards_of(std::uint32_t database) {
    const router::ShardMap& map = machines_[0]->node->router()->map();
    return map.database(database) == nullptr ? 0 : map.shards(map.database(database)->id).size();
  }

  std::size_t writer_ = 0;
};

TEST_F(CacheDatabases, ConfigAppliesToTheSelectedDatabaseOnEveryNode) {
  select("3");
  EXPECT_EQ(pipeline(0, {"CONFIG SET maxmemory 0", "CONFIG SET maxmemory-policy noeviction",
                         "CONFIG GET maxmemory"}),
            (Lines{"OK", "OK", "maxmemory 0"}));
  EXPECT_EQ(pipeline(0, {"CONFIG SET MAXMEMORY 2mb timeout 70 maxmemory-policy ALLKEYS-lfu",
                         "CONFIG GET maxmemory maxmemory-policy timeout"}),
            (Lines{"OK", "maxmemory 2097152 maxmemory-policy allkeys-lfu timeout 70"}));
  EXPECT_TRUE(run_until([&] { return say(2, "CONFIG GET maxmemory") == "maxmemory 2097152"; }));
  EXPECT_THAT(say(2, "INFO"),
              AllOf(HasSubstr("maxmemory_policy:allkeys-lfu"),
                    HasSubstr("used_memory_database:0\r"), HasSubstr("evicted_keys:0\r")));
  for (const auto& [wrong, error] : {std::pair{"maxmemory 1x timeout 5", "must be a memory value"},
                                     {"maxmemory 1 maxmemory-policy lru", "one of the following"},
                                     {"maxmemory 1 timeout x", "'timeout'"},
                                     {"maxmemory 1 maxmemory 2", "duplicate"},
                                     {"maxmemory 1 timeout", "syntax"}}) {
    EXPECT_THAT(say(0, std::string("CONFIG SET ") + wrong), HasSubstr(error));
  }
  EXPECT_THAT(pipeline(0, {"MULTI", "CONFIG SET maxmemory 1", "EXEC"})[2], HasSubstr("MULTI"));
  EXPECT_EQ(say(0, "CONFIG GET maxmemory timeout"), "maxmemory 2097152 timeout 70");
  select("0");
  EXPECT_EQ(say(0, "CONFIG GET maxmemory"), "maxmemory 0");
  EXPECT_THAT(say(0, "INFO"), Not(HasSubstr("used_memory_database")));
}

TEST_F(CacheDatabases, EveryEvictingPolicyKeepsTheLimit) {
  select("1");
  for (const std::string policy : {"allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru",
                                   "volatile-lfu", "volatile-random", "volatile-ttl"}) {
    ASSERT_EQ(say(0, "FLUSHDB"), "OK");
    limit(10'000, policy);
    write("forever", 20);
    write("k", 300, " EX 3600");
    EXPECT_TRUE(settles_between(9'000, 10'000)) << policy;
    EXPECT_TRUE(policy.starts_with("allkeys") || present("forever", 20) == 20) << policy;
  }
  EXPECT_GE(info("evicted_keys"), 7 * 220);
}

TEST_F(CacheDatabases, ReadsThroughAnyNodeKeepKeysHot) {
  select("1");
  for (const std::string policy : {"allkeys-lru", "allkeys-lfu"}) {
    ASSERT_EQ(say(0, "FLUSHDB"), "OK");
    limit(20'000, policy);
    writer_ = (*leader() + 1) % 3;
    write("hot", 30);
    for (int round = 0; round < 15; ++round) {
      ASSERT_EQ(present("hot", 30), 30) << policy;
      write("cold" + std::to_string(round) + ":", 40);
    }
    EXPECT_EQ(present("cold0:", 40), 0) << policy;
  }
}

TEST_F(CacheDatabases, AFullDatabaseRefusesOnlyWritesThatAddData) {
  limit(4'000, "noeviction");  // 1,000 bytes for each shard
  ASSERT_EQ(say(0, "RPUSH aq job"), "1");
  write("a", 10);
  EXPECT_EQ(say(1, "SET a v"), kOom);
  EXPECT_EQ(say(1, "MSET a 1 d 1"), kOom);
  EXPECT_EQ(pipeline(1, {"MULTI", "DEL a0", "INCR a", "EXEC"})[3], kOom);
  EXPECT_EQ(say(1, R"!(EVAL "return redis.call('rpush', 'aq', redis.call('lpop', 'aq'))" 1 aq)!"),
            kOom);
  EXPECT_EQ(pipeline(1, {"LLEN aq", "EXISTS a0 d", "SET d 1"}), (Lines{"1", "1", "OK"}));
  EXPECT_EQ(say(1, "EXPIRE a1 100"), "1");
  EXPECT_EQ(say(1, "DEL a0"), "1");
  EXPECT_EQ(say(1, "SET a v"), "OK");
  EXPECT_EQ(info("evicted_keys"), 0);
}

TEST_F(CacheDatabases, DeletingARangeFreesAFullDatabase) {
  limit(4'000, "noeviction");
  ASSERT_EQ(say(0, "SET a " + std::string(99, 'v')), "OK");
  write("a", 10);
  ASSERT_EQ(say(1, "SET ax v"), kOom);
  EXPECT_EQ(say(1, "OSTRAKA.DELRANGE [a5 (b"), "5");
  EXPECT_TRUE(settles_between(600, 600));
  EXPECT_EQ(say(1, "SET a v"), "OK");
}

TEST_F(CacheDatabases, AValueAboveTheShareOfItsShardIsKeptOrRefused) {
  limit(4'000, "allkeys-lru");  // 1,000 bytes for each shard
  write("a", 5);
  const std::string value(1'500, 'v');
  for (const std::string command : {"SET a ", "HSET a f ", "APPEND a ", "MSET b 1 a "}) {
    EXPECT_EQ(say(0, command + value), kOom) << command;
  }
  EXPECT_EQ(say(0, "DBSIZE"), "5");
  limit(4'000, "volatile-lru");
  EXPECT_EQ(say(0, "SETEX a 100 " + value), kOom);
  EXPECT_EQ(say(0, "SET a " + value), "OK");
  scheduler_.run_until(scheduler_.now() + Duration::seconds(2));
  EXPECT_EQ(say(0, "GET a"), value);
}

TEST_F(CacheDatabases, AnEvictionIsADeleteForWatchNotificationsAndChangeStreams) {
  select("1");
  order("keyspace/alter", R"({"name":"1","changes_ms":3600000})");
  ASSERT_EQ(say(0, "CONFIG SET notify-keyspace-events Ee"), "OK");
  ASSERT_THAT(say(2, "SUBSCRIBE __keyevent@1__:evicted"), StartsWith("subscribe"));
  write("k", 1);
  ASSERT_EQ(say(1, "WATCH k0"), "OK");
  limit(1, "allkeys-random");
  ASSERT_TRUE(settles_between(0, 0));
  EXPECT_EQ(pipeline(1, {"MULTI", "PING", "EXEC"})[2], "");
  EXPECT_TRUE(run_until([&] {
    return std::ranges::count(clients_[2].answers(), "message __keyevent@1__:evicted k0") == 1;
  }));
  EXPECT_TRUE(run_until([&] {
    return say(0, "XRANGE ostraka:changes:1 - +").contains("op remove key k0");
  })) << say(0, "XRANGE ostraka:changes:1 - +");
}

TEST_F(CacheDatabases, WritersThatOutrunEvictionAreSlowedDown) {
  select("1");
  limit(10'000, "allkeys-lru");
  // One step of the leader evicts at most 1,024 keys, and three clients have more in flight.
  const std::size_t at = *leader();
  std::uint64_t most = 0;
  for (std::size_t client = 0; client < 3; ++client) {
    send(client, sets("k" + std::to_string(client) + ":", 4000));
  }
  ASSERT_TRUE(run_until([&] {
    const auto status = replica(at)->state_machine().evictor().status_of(model::KeyspaceId(2));
    most = std::max(most, status.used_bytes);
    return status.evicted_keys >= 11'900;
  }));
  for (std::size_t client = 0; client < 3; ++client) {
    EXPECT_THAT(answers(client, 4000), Each("OK"));
  }
  EXPECT_LE(most, 10'000U + (3 * 3072 * 100));
}

TEST_F(CacheDatabases, ANewLeaderAndARestartedNodeKeepTheLimit) {
  select("1");
  limit(10'000, "allkeys-lru");
  write("a", 150);
  const std::size_t old = *leader();
  writer_ = (old + 1) % 3;
  clients_[old].close();
  machines_[old]->crash();
  ASSERT_TRUE(run_until([&] { return say(writer_, "DEL absent") == "0"; }));
  write("b", 150);
  EXPECT_TRUE(settles_between(9'000, 10'000));
  start(old, member());
  EXPECT_TRUE(run_until([&] {
    return replica(old) != nullptr &&
           static_cast<std::int64_t>(replica(old)
                                         ->state_machine()
                                         .evictor()
                                         .status_of(model::KeyspaceId(2))
                                         .used_bytes) == info("used_memory_database");
  }));
}

TEST_F(CacheDatabases, ShardsShareTheLimitThroughSplitsAndMerges) {
  create(R"("name":"c","database":18,"partition":"slots","shards":1,"maxmemory":40000,)"
         R"("maxmemory_policy":"allkeys-lru")");
  select("18");
  write("a", 600);
  EXPECT_TRUE(settles_between(38'000, 40'000));
  const router::ShardMap& map = machines_[0]->node->router()->map();
  const std::string shard = std::to_string(map.shards(map.database(18)->id).front().id.value());
  order("shard/split", R"({"shard":)" + shard + R"(,"at":4096})");
  ASSERT_TRUE(run_until([&] { return shards_of(18) == 2; }));
  write("b", 900);
  EXPECT_TRUE(settles_between(38'000, 40'000));
  const std::int64_t evicted = info("evicted_keys");
  order("shard/merge", R"({"shard":)" + shard + "}");
  ASSERT_TRUE(run_until([&] { return shards_of(18) == 1; }));
  EXPECT_TRUE(settles_between(38'000, 40'000));
  EXPECT_EQ(info("evicted_keys"), evicted);
  write("c", 600);
  EXPECT_TRUE(settles_between(38'000, 40'000));
  EXPECT_THAT(post(2, "keyspace/show", R"({"name":"c"})"),
              AllOf(HasSubstr(R"("maxmemory":40000)"), HasSubstr(R"("used_bytes_exact":true)")));
}

TEST_F(CacheDatabases, ALimitFollowsAReshardedDatabaseAndSoDoesItsRemoval) {
  select("1");
  limit(10'000, "allkeys-lru");
  write("a", 150);
  order("keyspace/alter", R"({"name":"1","partition":"slots","shards":2})");
  ASSERT_TRUE(run_until([&] {
    const model::KeyspaceRecord* record = machines_[0]->node->router()->map().database(1);
    return record != nullptr && record->phase == model::MigrationPhase::serving;
  }));
  write("b", 300);
  EXPECT_TRUE(settles_between(9'000, 10'000));
  ASSERT_EQ(say(1, "CONFIG SET maxmemory 0"), "OK");
  write("c", 300);
  order("keyspace/alter", R"({"name":"1","partition":"whole"})");
  ASSERT_TRUE(run_until([&] { return shards_of(1) == 0; }));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(2));
  EXPECT_EQ(present("c", 300), 300);
}

TEST_F(CacheDatabases, ANewKeyspaceInheritsNoLimitFromADroppedOne) {
  limit(1'000, "allkeys-lru");
  order("keyspace/drop", R"({"name":"o"})");
  create(R"("name":"o","database":17,"partition":"range")");
  EXPECT_THAT(say(1, "CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru"),
              HasSubstr("no longer exists"));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(1));
  select("17");
  write("a", 100);
  scheduler_.run_until(scheduler_.now() + Duration::seconds(2));
  EXPECT_EQ(present("a", 100), 100);
  EXPECT_EQ(say(0, "CONFIG GET maxmemory"), "maxmemory 0");
}

TEST_F(CacheDatabases, OtherKindsOfKeyspaceRefuseALimit) {
  for (const auto& [fields, kind] : {std::pair{R"("replication":"leaderless")", "a leaderless"},
                                     {R"("api":"etcd")", "an etcd"}}) {
    const std::string definition = std::string(R"("name":"x","database":20,)") + fields;
    const auto is_refusal = HasSubstr(std::string(kind) + " keyspace cannot have a size limit");
    EXPECT_THAT(post(1, "keyspace/create", "{" + definition + R"(,"maxmemory":1})"), is_refusal);
    create(definition);
    EXPECT_THAT(post(1, "keyspace/alter", R"({"name":"x","maxmemory":1})"), is_refusal);
    scheduler_.run_until(scheduler_.now() + Duration::seconds(1));
    select("20");
    EXPECT_THAT(say(0, "CONFIG SET maxmemory 1"), is_refusal);
    EXPECT_EQ(say(0, "CONFIG SET maxmemory 0"), "OK");
    order("keyspace/drop", R"({"name":"x"})");
  }
  EXPECT_THAT(post(1, "keyspace/alter", R"({"name":"o","maxmemory_policy":"lru"})"),
              HasSubstr("must be one of"));
}

}  // namespace
}  // namespace ostraka::node::testing
