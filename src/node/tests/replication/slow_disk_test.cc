// Whole nodes whose data is not in memory, on disks that take 20 ms for every read. In each test,
// no reactor waits for the disk, a cached key stays fast, and no leader changes.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr Duration kSlowRead = Duration::milliseconds(20);
constexpr int kColdKeys = 100;
constexpr std::size_t kKeysInMemory = 4096;  // only start_measuring() fills it

class SlowDiskTest : public LeaderlessWorldTest {
 protected:
  static Options with_small_caches(Options options = member()) {
    options.state.cache_bytes = 2U << 10;
    options.state.write_behind_bytes = 1;
    options.leaderless.cache_bytes = 1U << 10;
    options.leaderless.grace = Duration::seconds(8);
    return options;
  }

  // Clients 0 to 2 are in database 17, which has two shards. Client 3 reads the cached key.
  void SetUp() override {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      machines_[i]->engine_options.cache.keys_max = kKeysInMemory;
      machines_[i]->job_latency = [](unsigned lane) {
        const engine_memory::Options engine;
        return lane - engine.first_fetch_lane < engine.fetch_lanes ? kSlowRead
                                                                   : Duration::microseconds(100);
      };
    }
    for (std::size_t i = 0; i < 3; ++i) {
      start(i, with_small_caches());
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() == model::kClusterVersionNewest;
    }));
    create(R"("name":"o","database":17,"partition":"range","split_at":["h"])");
    create(R"("name":"carts","database":23,"replication":"leaderless")");
    keyspace_ = machines_[0]->node->router()->database(kCarts).value().keyspace;
    for (std::size_t i = 0; i < 4; ++i) {
      const std::size_t client = connect(i % 3);
      ASSERT_TRUE(run_until([&] { return say(client, "SELECT 17") == "OK"; }));
    }
    ASSERT_THAT(pipeline(3, {"SET cached v", "GET cached"}), ElementsAre("OK", "v"));
    wait(Duration::seconds(5));  // the leaders are spread
  }

  void write_cold_keys(const std::string& value_and_options = "10") {
    ASSERT_THAT(pipeline(0, numbered("SET", 0, kColdKeys, " " + value_and_options)), Each("OK"));
  }
  void select(int database) {
    for (std::size_t i = 0; i < 4; ++i) {
      ASSERT_EQ(say(i, "SELECT " + std::to_string(database)), "OK");
    }
  }

  // The following expectations are about what happens from now on.
  void start_measuring() {
    wait(Duration::milliseconds(200));  // the engines get the writes
    std::string value;
    for (std::size_t i = 0; i < 3 * kKeysInMemory; ++i) {
      const std::string unused_key = std::to_string(i);
      ASSERT_EQ(machines_[i % 3]->engine->get(port::Family::data, unused_key, value), false);
    }
    ASSERT_EQ(say(3, "GET cached"), "v");
    wait(Duration::milliseconds(200));
    ASSERT_EQ(say(3, "GET cached"), "v");
    before_ = reads();
    slowest_ = {};
    terms_ = terms();
  }
  void TearDown() override {
    const port::EngineCacheCounters after = reads();
    EXPECT_GT(after.fetches, before_.fetches);
    EXPECT_LE(after.blocking_reads - before_.blocking_reads, blocking_reads_max_);
    EXPECT_LT(slowest_.as_nanoseconds(), (kSlowRead / 4).as_nanoseconds());
    if (!terms_.empty()) {
      EXPECT_EQ(terms(), terms_);
    }
  }

  // Reads the cached key again and again until the condition holds.
  void read_cached_key_until(const std::function<bool()>& is_done) {
    const base::Instant end = scheduler_.now() + Duration::seconds(60);
    while (!is_done()) {
      ASSERT_LT(scheduler_.now(), end);
      const base::Instant sent = scheduler_.now();
      send(3, {"GET cached"});
      while (clients_[3].answers().empty() && scheduler_.now() < end) {
        wait(Duration::microseconds(500));
      }
      ASSERT_THAT(clients_[3].answers(), ElementsAre("v"));
      slowest_ = std::max(slowest_, scheduler_.now() - sent);
      wait(kSlowRead / 2);
    }
  }
  void read_cached_key_for(Duration span) {
    read_cached_key_until(
        [this, end = scheduler_.now() + span] { return scheduler_.now() >= end; });
  }
  Lines ask_cold(const Lines& lines) {
    send(1, lines);
    read_cached_key_until([&] { return clients_[1].answers().size() >= lines.size(); });
    return answers(1, lines.size());
  }

  port::EngineCacheCounters reads() {
    port::EngineCacheCounters sum;
    for (std::size_t i = 0; i < 3; ++i) {
      sum.fetches += machines_[i]->engine->cache()->counters().fetches;
      sum.blocking_reads += machines_[i]->engine->cache()->counters().blocking_reads;
    }
    return sum;
  }
  std::map<model::ShardId, model::Term> terms() {
    std::map<model::ShardId, model::Term> all;
    store::Store& store = *machines_[0]->node->store();
    for (const model::ShardId shard : store.shards()) {
      all[shard] = store.find(shard)->protocol().status().term;
    }
    return all;
  }
  std::size_t stored_bytes(port::Family family) {
    std::size_t count = 0;
    for (std::size_t i = 0; i < 3; ++i) {
      count +=
          machines_[i]->engine->approximate_bytes({.family = family, .lower = {}, .upper = {}});
    }
    return count;
  }
  static std::string large_hash(const std::string& key, int first = 0) {
    std::string line = "HSET " + key;
    for (int i = first; i < first + 200; ++i) {
      line += " f" + std::to_string(i) + " " + std::string(80, 'v');
    }
    return line;
  }

  port::EngineCacheCounters before_;
  std::map<model::ShardId, model::Term> terms_;
  Duration slowest_;
  std::uint64_t blocking_reads_max_ = 0;
};

TEST_F(SlowDiskTest, ReadsAndApply) {
  write_cold_keys();
  start_measuring();
  EXPECT_THAT(ask_cold(numbered("GET", 0, 30)), Each("10"));
  EXPECT_THAT(ask_cold(numbered("INCR", 30, 60)), Each("11"));
}

TEST_F(SlowDiskTest, Scans) {
  write_cold_keys();
  start_measuring();
  EXPECT_THAT(ask_cold({"KEYS key7", "DBSIZE"}), ElementsAre("key7", "101"));
}

// Every write of the script is suspended, and more of them than a replay covers.
TEST_F(SlowDiskTest, AScriptExecutesEachOfItsCommandsOnce) {
  write_cold_keys();
  start_measuring();
  const std::string script =
      "EVAL \"local sum = 0 for i = 0, 89 do redis.call('incr', KEYS[1]) "
      "sum = sum + redis.call('incr', 'key' .. i) end "
      "return {sum, redis.call('get', 'key90'), redis.call('incrbyfloat', 'key91', '0.5'), "
      "redis.call('get', KEYS[1])}\" 1 key-runs";
  EXPECT_THAT(ask_cold({script}), ElementsAre("990 10 10.5 90"));
  EXPECT_THAT(ask_cold({"MGET key0 key89 key91 key-runs"}), ElementsAre("11 11 10.5 90"));
}

TEST_F(SlowDiskTest, AScriptSeesTheCommandsBeforeIt) {
  write_cold_keys();
  start_measuring();
  const std::string get = "EVAL \"return redis.call('get', KEYS[1])\" 1 ";
  EXPECT_THAT(ask_cold({get + "key0", "INCR key1", "INCR key2", get + "key1", "INCR key1",
                        get + "key2", get + "key1"}),
              ElementsAre("10", "11", "11", "11", "12", "11", "12"));
}

// The first operation of the command is done when the second is suspended.
TEST_F(SlowDiskTest, AHalfDoneWriteOfAScriptIsUndone) {
  write_cold_keys();
  start_measuring();
  EXPECT_THAT(
      ask_cold({"EVAL \"redis.call('get', KEYS[1]) return redis.call('del', unpack(KEYS))\" "
                "3 key0 key1 key2"}),
      ElementsAre("3"));
}

TEST_F(SlowDiskTest, ABlockedClientIsWokenForItsFirstKeyWithElements) {
  ASSERT_THAT(pipeline(0, {"RPUSH key-a 1", "RPUSH key-b 2"}), Each("1"));
  write_cold_keys();  // which displace the lists from the record cache
  start_measuring();
  EXPECT_THAT(ask_cold({"LLEN key-b", "BLPOP key-none key-a key-b 0"}),
              ElementsAre("1", "key-a 1"));
  send(2, {"BLPOP key-later 0"});
  read_cached_key_for(Duration::milliseconds(200));
  EXPECT_THAT(ask_cold({"RPUSH key-later 3"}), ElementsAre("1"));
  EXPECT_THAT(answers(2, 1), ElementsAre("key-later 3"));
}

TEST_F(SlowDiskTest, DrawsOfSplitPoints) {
  write_cold_keys(std::string(20'000, 'v'));  // smaller shards have no draws
  start_measuring();
  read_cached_key_for(Duration::seconds(3));
}

TEST_F(SlowDiskTest, ExpiryAndGarbageCollection) {
  ASSERT_EQ(say(0, large_hash("large")), "200");
  write_cold_keys("10 PX 2000");
  start_measuring();
  ASSERT_GT(stored_bytes(port::Family::history), 0U);
  ASSERT_GT(stored_bytes(port::Family::expiry), 0U);
  EXPECT_THAT(ask_cold({"DEL large"}), ElementsAre("1"));
  read_cached_key_until([this] {
    return stored_bytes(port::Family::history) + stored_bytes(port::Family::expiry) == 0;
  });
}

TEST_F(SlowDiskTest, ConsistencyChecksOfPartlyCachedReplicasAgree) {
  write_cold_keys();
  ASSERT_EQ(say(0, large_hash("large")), "200");
  start_measuring();
  EXPECT_THAT(ask_cold(numbered("GET", 0, 30)), Each("10"));
  std::string report = R"({"shard":3})";
  do {
    const std::string answer = post(0, "shard/verify", report);
    report = answer.substr(answer.find('{'));
    read_cached_key_for(Duration::milliseconds(100));
  } while (report.contains("running"));
  EXPECT_THAT(report, HasSubstr(R"("consistent")"));
}

TEST_F(SlowDiskTest, KeyCounts) {
  ASSERT_EQ(say(0, "SELECT 0"), "OK");
  write_cold_keys();
  start_measuring();
  read_cached_key_for(Duration::seconds(6));  // the next count
  EXPECT_THAT(say(0, "INFO keyspace"), HasSubstr("db0:keys=100,"));
}

TEST_F(SlowDiskTest, ADumpEqualsThatOfCachedData) {
  select(0);
  for (const std::string name : {"o", "carts"}) {  // beside them, a dump is refused
    ASSERT_THAT(post(*leader(), "keyspace/drop", R"({"name":")" + name + R"("})"),
                HasSubstr(" 200 "));
  }
  write_cold_keys();
  for (int first = 0; first < 2400; first += 200) {  // more than one step of the dump
    ASSERT_EQ(say(0, large_hash("large", first)), "200");
  }
  wait(Duration::seconds(5));  // the replicas of those keyspaces are removed
  ASSERT_THAT(pipeline(3, {"SET cached v", "GET cached"}), ElementsAre("OK", "v"));
  const auto dump = [this] {
    const std::size_t client = connect(0);
    EXPECT_EQ(say(client, "REPLCONF capa eof rdb-only 1"), "OK");
    send(client, {"SYNC"});
    read_cached_key_until([&] { return clients_[client].is_closed(); });
    const std::string& all = clients_[client].received();
    const std::size_t first = all.find("key0");
    return all.substr(first, all.rfind("vvv") - first);
  };
  const std::string before = dump();
  EXPECT_GT(before.size(), 2400U * 80U);
  start_measuring();
  EXPECT_TRUE(dump() == before);
}

TEST_F(SlowDiskTest, LeaderlessReadsWritesAndScans) {
  select(kCarts);
  ASSERT_EQ(say(3, "SET cached v"), "OK");
  write_cold_keys();
  start_measuring();
  EXPECT_THAT(ask_cold(numbered("GET", 0, 20)), Each("10"));
  EXPECT_THAT(ask_cold(numbered("SET", 20, 40, " new")), Each("OK"));
  EXPECT_THAT(ask_cold({"KEYS key7", "DBSIZE"}), ElementsAre("key7", "101"));
}

TEST_F(SlowDiskTest, LeaderlessRepairAndHandoff) {
  select(kCarts);
  ASSERT_EQ(say(3, "SET cached v"), "OK");
  join(3);
  wait(Duration::seconds(10));  // opening a shard that has moved would block
  isolate(2);
  isolate(3);
  wait(Duration::seconds(2));
  write_cold_keys();
  start_measuring();
  terms_.clear();  // the partition has cost some shards their leaders
  // The control plane reads a few rows of metadata when nodes return. The records are far more.
  blocking_reads_max_ = 10;
  fabric_.heal_all();
  ASSERT_TRUE(run_until([this] { return counted(&leaderless::Counters::handed_off) > 0; }));
  ASSERT_TRUE(converges());
  EXPECT_GT(counted(&leaderless::Counters::repair_records), 0U);
  EXPECT_THAT(pipeline(1, numbered("GET", 0, kColdKeys)), Each("10"));
}

TEST_F(SlowDiskTest, LeaderlessTombstones) {
  select(kCarts);
  ASSERT_EQ(say(3, "SET cached v"), "OK");
  write_cold_keys();
  ASSERT_THAT(pipeline(0, numbered("DEL", 0, 20)), Each("1"));
  start_measuring();
  ASSERT_TRUE(run_until([this] { return counted(&leaderless::Counters::collected) == 3 * 20UL; },
                        Duration::seconds(60)));
}

}  // namespace
}  // namespace ostraka::node::testing
