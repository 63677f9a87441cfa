// Tests unsafe recovery after two of five nodes are permanently lost. Shards without a quorum
// continue from their survivors, other shards are unaffected, and returning replicas never rejoin.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using Json = nlohmann::json;

class ShardRecoveryTest : public KeyspacesTest {
 protected:
  static constexpr int kKeys = 60;

  static Options one_of_five() {
    Options options = KeyspacesTest::member();
    options.cluster.push_back({.name = "n4", .address = "n4:7"});
    options.cluster.push_back({.name = "n5", .address = "n5:7"});
    return options;
  }

  void start_five() {
    for (std::size_t i = 0; i < 5; ++i) {
      start(i, one_of_five());
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() >= model::ClusterVersion(3);
    }));
    create(R"("name":"sessions","database":18,"partition":"slots","shards":10,"split_ops":0)");
    fill(18, kKeys);
    wait(3);  // all replicas have caught up
  }

  void wait(int seconds) {
    run_until([] { return false; }, Duration::seconds(seconds));
  }

  Json answer_of(const std::string& response) {
    return Json::parse(response.substr(std::min(response.find("\r\n\r\n"), response.size())),
                       nullptr, false);
  }
  Json recover(std::size_t through, const std::string& fields) {
    return answer_of(post(through, "shard/recover", "{" + fields + "}"));
  }

  // Crashes the two nodes that are lost.
  void lose_two() {
    gone_ = {3, 4};
    for (const std::size_t i : gone_) {
      machines_[i]->crash();
    }
    ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  }

  // The shards that have no quorum on the first three nodes.
  std::set<model::ShardId> lost() {
    std::map<model::ShardId, int> replicas;
    for (std::size_t i = 0; i < 3; ++i) {
      for (const model::ShardId shard : pieces(i)) {
        ++replicas[shard];
      }
    }
    std::set<model::ShardId> single;
    for (const auto& [shard, count] : replicas) {
      if (count == 1) {
        single.insert(shard);
      }
    }
    return single;
  }

  bool is_served(int key) { return add(0, 18, "key" + std::to_string(key), 0).has_value(); }

  std::vector<std::size_t> gone_;
};

TEST_F(ShardRecoveryTest, AShardWithoutQuorumRecoversFromTheSurvivingReplica) {
  start_five();
  EXPECT_TRUE(recover(0, "")["lost"].empty());
  EXPECT_NE(recover(0, R"("shards":[2],"recover":true)").value("text", "").find("has a leader"),
            std::string::npos);
  lose_two();
  const std::set<model::ShardId> without = lost();
  ASSERT_FALSE(without.empty());
  ASSERT_LT(without.size(), 10U);
  wait(4);
  const Json found = recover(1, "");
  ASSERT_EQ(found["lost"].size(), without.size()) << found;
  for (const Json& shard : found["lost"]) {
    EXPECT_EQ(shard["copies"].size(), 1U) << shard;
    EXPECT_EQ(shard["missing"].size(), 2U) << shard;
  }
  EXPECT_NE(recover(1, R"("recover":true)").value("text", "").find("--force"), std::string::npos);

  // The other shards keep serving throughout.
  std::vector<int> served;
  for (int i = 0; i < kKeys && served.size() < 3; ++i) {
    if (is_served(i)) {
      served.push_back(i);
    }
  }
  EXPECT_EQ(served.size(), 3U);
  wait(10);
  const Json done = recover(2, R"("recover":true)");
  ASSERT_EQ(done["recovering"].size(), without.size()) << done;
  ASSERT_TRUE(run_until([this] { return recover(0, "")["lost"].empty() && is_served(0); }));
  expect_filled(1, 18, kKeys);
  // Each shard has three replicas again, on the three remaining nodes.
  EXPECT_TRUE(run_until(
      [this] { return pieces(0).size() == 10 && pieces(1).size() == 10 && pieces(2).size() == 10; },
      Duration::seconds(120)))
      << pieces(0).size() << " " << pieces(1).size() << " " << pieces(2).size();
  for (const model::ShardId shard : without) {
    EXPECT_EQ(machines_[0]->node->store()->find(shard), nullptr) << shard.value();
  }
}

TEST_F(ShardRecoveryTest, AReturningNodeDropsItsOldReplicasAndNeverServesThem) {
  start_five();
  lose_two();
  const std::set<model::ShardId> without = lost();
  wait(12);
  ASSERT_EQ(recover(0, R"("recover":true)")["recovering"].size(), without.size());
  ASSERT_TRUE(run_until([this] { return recover(0, "")["lost"].empty(); }));
  // A write that was reported as not executed stays so, even across the change of shard.
  std::map<std::string, std::int64_t> written;
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = "key" + std::to_string(i);
    std::int64_t most = i + 1;
    ASSERT_TRUE(run_until([&] {
      const std::optional<std::int64_t> now = add(1, 18, key, 100);
      const bool may_be_done =
          now.has_value() || base::certainty_of(last_error_) == base::Certainty::indefinite;
      most += may_be_done ? 100 : 0;
      written[key] = now.value_or(0);
      return now.has_value();
    }));
    EXPECT_GT(written[key], 100) << key;
    EXPECT_LE(written[key], most) << key;
  }
  // Together they are a majority of the old groups, and at first they reach only each other.
  for (const std::size_t i : gone_) {
    start(i, one_of_five());
    for (std::size_t other = 0; other < 3; ++other) {
      fabric_.partition(machines_[i]->name, machines_[other]->name);
    }
  }
  bool led = false;
  const auto old_replicas = [&] {
    std::size_t count = 0;
    for (const std::size_t i : gone_) {
      for (const model::ShardId shard : pieces(i)) {
        const bool is_old = without.contains(shard);
        count += is_old ? 1 : 0;
        led = led || (is_old && machines_[i]->node->store()->find(shard)->leads());
      }
    }
    return count;
  };
  EXPECT_GT(old_replicas(), 0U);
  run_until([&] { return old_replicas() == 0 || led; }, Duration::seconds(5));
  EXPECT_FALSE(led);
  fabric_.heal_all();
  EXPECT_TRUE(run_until([&] { return old_replicas() == 0; }, Duration::seconds(60)));
  EXPECT_FALSE(led);
  ASSERT_TRUE(run_until([this] { return add(3, 18, "key0", 0).has_value(); }));
  for (const auto& [key, value] : written) {
    ASSERT_EQ(add(3, 18, key, 0), value) << key;
  }
}

}  // namespace
}  // namespace ostraka::node::testing
