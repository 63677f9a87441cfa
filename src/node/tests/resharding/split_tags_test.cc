// Tests splits inside one hash tag, through a Redis Cluster address.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;

class SplitTags : public RedisWorldTest {
 protected:
  void SetUp() override {}

  void begin(const std::string& fields) {
    for (std::size_t i = 0; i < 3; ++i) {
      Options options = member();
      options.redis_cluster = {{"users", machines_[i]->name + ":9"}};
      start(i, std::move(options));
    }
    ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
    create(R"("name":"users","database":17,"shards":1,)" + fields);
    connect(0);
    ASSERT_TRUE(
        run_until([this] { return say(0, "SELECT 17") == "OK" && say(0, "EXISTS k") == "0"; }));
  }
  const std::vector<model::ShardRecord>& shards() {
    return machines_[0]->node->router()->map().directory().shards;
  }
  std::string split_last(const std::string& key) {
    return post(
        0, "shard/split",
        R"({"shard":)" + std::to_string(shards().back().id.value()) + R"(,"at":")" + key + "\"}");
  }
  void split_last_at(const std::string& key) {
    const std::size_t before = shards().size();
    ASSERT_THAT(split_last(key), HasSubstr(" 200 "));
    ASSERT_TRUE(run_until([&] { return shards().size() == before + 1; }));
    scheduler_.run_until(scheduler_.now() + Duration::seconds(3));
  }
  // A client of the cluster address of the node that serves the tag.
  std::size_t connect_to_owner() {
    std::size_t client = 0;
    for (std::size_t i = 0; i < 3 && (client == 0 || say(client, "EXISTS {u}a").starts_with("-"));
         ++i) {
      client = connect(i, ":9");
    }
    return client;
  }
};

TEST_F(SplitTags, CommandsOnOneTagStayAtomicAcrossTheCut) {
  begin(R"("split_tags":true)");
  // The rows of a renamed collection must follow it to the other side of the later cut.
  ASSERT_EQ(say(0, R"!(EVAL "for i = 1, 600 do redis.call('hset', KEYS[1], i, i) end" 1 {u}b)!"),
            "");
  ASSERT_EQ(say(0, "RENAME {u}b {u}y"), "OK");
  split_last_at("{u}m");
  split_last_at("{u}t");
  EXPECT_THAT(ask(0, "GET", "shards"), HasSubstr("from {u}m before {u}t"));

  const std::size_t client = connect_to_owner();
  EXPECT_EQ(say(client, "HGET {u}y 600"), "600");
  EXPECT_EQ(pipeline(client, {"MSET {u}a 1 {u}n 2 {u}z 3", "MGET {u}a {u}n {u}z"}),
            (Lines{"OK", "1 2 3"}));
  EXPECT_EQ(pipeline(client, {"WATCH {u}n", "MULTI", "INCR {u}a", "DECR {u}z", "EXEC"}).back(),
            "2 2");
  const std::string script =
      R"!(EVAL "return redis.call('incr', '{u}a') + redis.call('incr', '{u}z')" )!";
  EXPECT_EQ(say(client, script + "2 {u}a {u}z"), "6");
  EXPECT_EQ(say(client, script + "1 {u}a"), "8") << "with a key that is not declared";
  EXPECT_EQ(pipeline(client, {"RENAME {u}y {u}b", "HLEN {u}b", "RPUSH {u}x v",
                              "BLMOVE {u}x {u}c LEFT LEFT 0", "DBSIZE"}),
            (Lines{"OK", "600", "1", "v", "5"}));
  EXPECT_THAT(say(client, "MSET {u}a 1 {v}a 1"), HasSubstr("CROSSSLOT"));

  // The shard in the middle holds no beginning of a slot, and is not advertised.
  const std::string slot = say(client, "CLUSTER KEYSLOT {u}");
  const std::string slots = say(client, "CLUSTER SLOTS");
  EXPECT_TRUE(slots.starts_with("0 " + slot + " ")) << slots;
  EXPECT_THAT(slots, HasSubstr(" " + std::to_string(std::stoi(slot) + 1) + " 16383 "));
  EXPECT_THAT(say(client, "CLUSTER INFO"), HasSubstr("cluster_slots_assigned:16384"));
}

TEST_F(SplitTags, AHotTagIsSplitByItsLoad) {
  begin(R"("split_tags":true,"split_ops":300)");
  Lines writes;
  for (int i = 0; i < 97; ++i) {
    writes.push_back("SET {u}" + std::to_string(i) + " v");
  }
  EXPECT_TRUE(run_until(
      [&] {
        EXPECT_THAT(pipeline(0, writes), Each("OK"));
        scheduler_.run_until(scheduler_.now() + Duration::milliseconds(100));
        return shards().size() > 1;
      },
      Duration::seconds(90)));
  EXPECT_THAT(shards().back().bounds.lower, HasSubstr("{u}"));
}

TEST_F(SplitTags, OtherKeyspacesKeepEachSlotWhole) {
  begin(R"("split_tags":false)");
  EXPECT_THAT(split_last("{u}m"), HasSubstr("must be the split point"));
}

TEST_F(SplitTags, AKeyspaceGetsTheSettingByCopy) {
  begin(R"("split_tags":false)");
  ASSERT_EQ(say(0, "MSET {u}a 1 {u}z 2"), "OK");
  const model::ShardId former = shards().back().id;
  ASSERT_THAT(post(0, "keyspace/alter", R"({"name":"users","split_tags":true})"),
              HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([&] { return shards().size() == 1 && shards().back().id != former; }));
  EXPECT_THAT(split_last("{u}m"), HasSubstr(" 200 "));
  EXPECT_EQ(say(0, "MGET {u}a {u}z"), "1 2");
}

}  // namespace
}  // namespace ostraka::node::testing
