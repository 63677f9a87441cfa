// Tests how operators set and see MVCC retention on whole nodes.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Not;

class History : public RedisWorldTest {
 protected:
  std::string alter(const std::string& name, const std::string& history_ms) {
    return post(1, "keyspace/alter",
                R"({"name":")" + name + R"(","history_ms":)" + history_ms + "}");
  }
  // The leader replica of each shard.
  std::vector<replica::Replica*> leaders() {
    std::vector<replica::Replica*> all;
    for (std::size_t i = 0; i < 3; ++i) {
      for (const model::ShardId shard : pieces(i)) {
        if (replica::Replica* copy = machines_[i]->node->store()->find(shard); copy->leads()) {
          all.push_back(copy);
        }
      }
    }
    return all;
  }
  std::vector<std::int64_t> policies() {
    std::vector<std::int64_t> all;
    for (replica::Replica* each : leaders()) {
      all.push_back(each->state_machine().history_ms());
    }
    return all;
  }
  std::ptrdiff_t sleeping() {
    return std::ranges::count_if(leaders(), &replica::Replica::quiesced);
  }
};

constexpr const char* kInForce = R"("history_in_force":true)";

TEST_F(History, AllShardsHaveItWhenTheAnswerComesAndOthersStayQuiesced) {
  ASSERT_TRUE(run_until([this] { return sleeping() == 4; }, Duration::seconds(60)));
  EXPECT_THAT(alter("o", "60000"),
              AllOf(HasSubstr(kInForce), HasSubstr(R"("history_since_ms":17)")));
  EXPECT_EQ(policies(), std::vector<std::int64_t>(4, 60'000));

  ASSERT_TRUE(run_until([this] { return sleeping() == 4; }, Duration::seconds(60)));
  create(R"("name":"p","database":18,"partition":"slots","shards":2,"history_ms":7)");
  EXPECT_EQ(std::ranges::count(policies(), 7), 2);
  EXPECT_FALSE(run_until([this] { return sleeping() < 4; }, Duration::seconds(6)));

  EXPECT_THAT(alter("o", "0"), AllOf(HasSubstr(kInForce), HasSubstr(R"("history_since_ms":null)")));
  EXPECT_EQ(std::ranges::count(policies(), 0), 4);
}

TEST_F(History, AShardWithoutLeaderIsNamedAndGetsItLater) {
  create(R"("name":"p","database":18,"partition":"slots","shards":3,"replicas":1)");
  const std::size_t away = *leader() == 2 ? 0 : 2;
  clients_[away].close();
  machines_[away]->crash();
  EXPECT_THAT(alter("p", "5000"), HasSubstr(R"("history_in_force":false)"));
  start(away, member());
  EXPECT_TRUE(run_until([this] { return std::ranges::count(policies(), 5000) == 3; }));
  EXPECT_THAT(post(1, "keyspace/show", R"({"name":"p"})"), HasSubstr(kInForce));
}

TEST_F(History, OfTheMetaShardIsSharedByAllItsDatabases) {
  EXPECT_THAT(alter("3", "60000"), HasSubstr(kInForce));
  EXPECT_EQ(replica(*leader())->state_machine().history_ms(), 60'000);
  EXPECT_THAT(post(2, "keyspace/show", R"({"name":"15"})"), HasSubstr(R"("history_ms":60000)"));
  EXPECT_THAT(policies(), Each(0));
  EXPECT_THAT(alter("16", "60000"), HasSubstr("no keyspace is named"));
}

TEST_F(History, WhatCannotBeIsRefused) {
  for (const char* name : {"o", "0"}) {
    for (const char* wrong : {"-1", "2592000001", "\"1h\"", "1.5"}) {
      EXPECT_THAT(alter(name, wrong), HasSubstr("must be a number from 0 to 2592000000")) << wrong;
    }
  }
  Options old;
  old.version_known = model::ClusterVersion(2);
  start(3, std::move(old));
  ASSERT_TRUE(run_until([this] {
    return machines_[3]->ready && replica(3)->cluster_version() == model::ClusterVersion(2);
  }));
  EXPECT_THAT(post(3, "keyspace/alter", R"({"name":"0","history_ms":5})"),
              HasSubstr("needs cluster version 3"));
  EXPECT_THAT(post(3, "keyspace/show", R"({"name":"0"})"), Not(HasSubstr("error")));
}

}  // namespace
}  // namespace ostraka::node::testing
