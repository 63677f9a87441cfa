// Tests what Redis clients see while shards merge: scans, counts, collections and flushes.
#include "node/tests/fixtures/keyspaces_world_test.h"
#include "node/tests/fixtures/redis_client_test.h"

#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

constexpr int kStrings = 60;
constexpr int kFields = 200;  // too many for one record: stored as separate rows

class MergeClientsTest : public KeyspacesTest {
 protected:
  void begin() {
    start_cluster();
    ASSERT_TRUE(run_until(
        [this] { return replica(0)->cluster_version() >= model::kClusterVersionMerges; }));
    create(R"("name":"o","database":17,"partition":"range","split_at":["b","c","d","e"])");
    ASSERT_TRUE(
        run_until([this] { return machines_[2]->node->router()->database(17).has_value(); }));
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      clients_[i].connect(*machines_[i]);
      ASSERT_TRUE(run_until([&] { return clients_[i].is_open(); }));
      call(i, "SELECT 17");
    }
  }

  std::vector<std::string> call(std::size_t client, const std::string& line) {
    clients_[client].send(line);
    EXPECT_TRUE(run_until([&] { return clients_[client].answer().has_value(); })) << line;
    const std::vector<std::string> answer =
        clients_[client].answer().value_or(std::vector<std::string>{"-no answer"});
    EXPECT_FALSE(!answer.empty() && answer.front().starts_with("-")) << line << answer.front();
    return answer;
  }
  std::string one(std::size_t client, const std::string& line) {
    const std::vector<std::string> answer = call(client, line);
    return answer.empty() ? "nothing" : answer.front();
  }

  static std::string key(int i) {
    return std::string(1, static_cast<char>('a' + i % 5)) + std::to_string(i);
  }

  // Returns each key at least once; a key can repeat if its shard changed.
  std::set<std::string> scan(std::size_t client) {
    std::set<std::string> keys;
    std::string cursor = "0";
    do {
      const std::vector<std::string> page = call(client, "SCAN " + cursor + " COUNT 7");
      cursor = page.front();
      keys.insert(page.begin() + 1, page.end());
    } while (cursor != "0");
    return keys;
  }

  // Merges the first shard with its right neighbour.
  void merge() {
    std::string answer;
    ASSERT_TRUE(run_until([&] {
      answer = post(1, "shard/merge", R"({"shard":2})");
      return answer.find(" 200 ") != std::string::npos;
    })) << answer;
  }
  std::size_t shards() { return machines_[0]->node->router()->map().directory().shards.size(); }

  std::array<RedisClient, 3> clients_;
};

TEST_F(MergeClientsTest, ScansCountsAndCollectionsAreComplete) {
  begin();
  std::set<std::string> all;
  for (int i = 0; i < kStrings; ++i) {
    call(0, "SET " + key(i) + " 1");
    all.insert(key(i));
  }
  for (const char* name : {"a:h", "b:h", "c:h", "d:h", "e:h"}) {
    std::string hash = std::string("HSET ") + name;
    std::string list = std::string("RPUSH ") + name + ":l";
    for (int i = 0; i < kFields; ++i) {
      hash += " f" + std::to_string(i) + " v";
      list += " i" + std::to_string(i);
    }
    call(1, hash);
    call(1, list);
    all.insert({name, std::string(name) + ":l"});
  }
  const std::string count = std::to_string(all.size());
  int added = 0;
  for (std::size_t left = shards(); left > 1; left = shards()) {
    merge();
    while (shards() == left) {
      const std::size_t client = static_cast<std::size_t>(added) % 3;
      EXPECT_EQ(scan(client), all);
      EXPECT_EQ(one(client, "DBSIZE"), count);
      EXPECT_EQ(call(client, "KEYS *").size(), all.size());
      for (const char* name : {"b:h", "c:h", "d:h", "e:h"}) {
        EXPECT_EQ(one(client, std::string("HSET ") + name + " n" + std::to_string(added) + " v"),
                  "1");
        EXPECT_EQ(one(client, std::string("RPUSH ") + name + ":l x"),
                  std::to_string(kFields + added + 1));
        EXPECT_EQ(one(client, std::string("LPOP ") + name + ":l"),
                  added < kFields ? "i" + std::to_string(added) : "x");
        EXPECT_EQ(one(client, std::string("RPUSH ") + name + ":l x"),
                  std::to_string(kFields + added + 1));
      }
      ++added;
    }
  }
  EXPECT_GT(added, 3);
  EXPECT_EQ(scan(2), all);
  for (const char* name : {"a:h", "b:h", "c:h", "d:h", "e:h"}) {
    const int more = name[0] == 'a' ? 0 : added;
    EXPECT_EQ(call(0, std::string("HGETALL ") + name).size(),
              2 * static_cast<std::size_t>(kFields + more));
    EXPECT_EQ(call(0, std::string("LRANGE ") + name + ":l 0 -1").size(),
              static_cast<std::size_t>(kFields + more));
  }
}

TEST_F(MergeClientsTest, WhatIsRemovedIsGoneAndNothingElse) {
  begin();
  for (std::size_t left = shards(); left > 1; left = shards()) {
    merge();
    int rounds = 0;
    while (shards() == left) {
      for (int i = 0; i < kStrings; ++i) {
        call(0, "SET " + key(i) + " 1");
      }
      call(1, "FLUSHDB");
      EXPECT_EQ(one(2, "DBSIZE"), "0") << rounds;
      EXPECT_EQ(one(0, "SET " + key(rounds) + " 2"), "OK");
      EXPECT_EQ(scan(1), std::set<std::string>{key(rounds)});
      ++rounds;
    }
  }
}

}  // namespace
}  // namespace ostraka::node::testing
