// Tests how operators enable change streams on whole nodes.
#include "node/tests/fixtures/redis_world_test.h"
#include "replication/replica_store/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class ChangeStreamSettings : public RedisWorldTest {
 protected:
  std::string alter(const std::string& name, const std::string& fields) {
    return post(1, "keyspace/alter", R"({"name":")" + name + R"(",)" + fields + "}");
  }
  std::string show(const std::string& name) {
    return post(2, "keyspace/show", R"({"name":")" + name + R"("})");
  }
  // Counts the leaders of shards with bounds.
  template <typename Predicate>
  int leaders_with(Predicate predicate) {
    int count = 0;
    for (std::size_t i = 0; i < 3; ++i) {
      for (const model::ShardId shard : pieces(i)) {
        replica::Replica& copy = *machines_[i]->node->store()->find(shard);
        count += copy.leads() && copy.state_machine().bounds() && predicate(copy) ? 1 : 0;
      }
    }
    return count;
  }
  int shards_retaining(std::int64_t ms) {
    return leaders_with([ms](replica::Replica& copy) {
      return copy.state_machine().changes_ms(copy.state_machine().bounds()->keyspace) == ms;
    });
  }
  int quiesced_shards() {
    return leaders_with([](replica::Replica& copy) { return copy.quiesced(); });
  }
  void fill_disks_into_the_reserve() {
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->disk->set_capacity(machines_[i]->disk->used_bytes() +
                                       store::Options().disk_reserve_bytes * 3 / 4);
    }
    ASSERT_TRUE(run_until([this] { return replica(*leader())->status().disk_full; }));
  }
  std::int64_t in_meta_shard(std::uint32_t database) {
    return replica(*leader())->state_machine().changes_ms(model::KeyspaceId(database + 1));
  }
};

constexpr const char* kRecording = R"("changes_in_force":true)";

TEST_F(ChangeStreamSettings, AllShardsRecordWhenTheAnswerComesAndStillQuiesce) {
  EXPECT_THAT(show("o"), Not(HasSubstr("changes_")));
  EXPECT_THAT(alter("o", R"("changes_ms":3600000,"history_ms":5000)"),
              AllOf(HasSubstr(kRecording), HasSubstr(R"("changes_since_ms":17)"),
                    HasSubstr(R"("history_in_force":true)")));
  EXPECT_EQ(shards_retaining(3'600'000), 4);
  EXPECT_EQ(say(0, "MSET a 1 b 2 c 3 d 4"), "OK");
  EXPECT_TRUE(run_until([this] { return quiesced_shards() == 4; }, Duration::seconds(120)));
  EXPECT_THAT(show("o"), HasSubstr(kRecording));

  create(R"("name":"p","database":18,"replication":"chain","shards":2,"changes_ms":7000)");
  EXPECT_EQ(shards_retaining(7000), 2);
  EXPECT_THAT(alter("o", R"("changes_ms":0)"), HasSubstr(R"("changes_since_ms":null)"));
  EXPECT_EQ(shards_retaining(0), 4);
}

TEST_F(ChangeStreamSettings, AnUnshardedDatabaseHasItsOwnAndKeepsItThroughResharding) {
  EXPECT_THAT(alter("3", R"("changes_ms":60000)"), HasSubstr(kRecording));
  EXPECT_THAT(show("3"), HasSubstr(R"("changes_ms":60000)"));
  EXPECT_THAT(show("4"), Not(HasSubstr("changes_")));
  EXPECT_THAT(alter("4", R"("changes_ms":1000,"replicas":3)"), HasSubstr("is unsharded"));
  EXPECT_EQ(in_meta_shard(4), 0);

  alter("3", R"("partition":"slots","shards":2)");
  EXPECT_TRUE(run_until([this] { return shards_retaining(60'000) == 2; }));
  alter("3", R"("changes_ms":9000)");
  EXPECT_TRUE(
      run_until([this] { return shards_retaining(9000) == 2 && in_meta_shard(3) == 9000; }));
}

TEST_F(ChangeStreamSettings, AFullDiskAcceptsOnlyTheChangesThatFreeSpace) {
  ASSERT_THAT(alter("o", R"("changes_ms":3600000)"), HasSubstr(kRecording));
  fill_disks_into_the_reserve();
  EXPECT_THAT(alter("o", R"("changes_ms":7200000)"), Not(HasSubstr(" 200 ")));
  EXPECT_THAT(alter("o", R"("changes_ms":0)"), HasSubstr(" 200 "));
  EXPECT_TRUE(run_until([this] { return shards_retaining(0) == 4; }));
  EXPECT_THAT(post(1, "keyspace/drop", R"({"name":"o"})"), HasSubstr(" 200 "));
  EXPECT_TRUE(run_until([this] { return pieces(0).empty(); }));
}

TEST_F(ChangeStreamSettings, NeedClusterVersionFive) {
  EXPECT_THAT(alter("0", R"("changes_ms":-1)"), HasSubstr("must be a number from 0 to"));
  Options old;
  old.version_known = model::ClusterVersion(4);
  start(3, std::move(old));
  ASSERT_TRUE(run_until([this] {
    return machines_[3]->ready && replica(3)->cluster_version() == model::ClusterVersion(4);
  }));
  EXPECT_THAT(post(3, "keyspace/alter", R"({"name":"0","changes_ms":5})"),
              HasSubstr("need cluster version 5"));
  EXPECT_THAT(post(3, "keyspace/show", R"({"name":"0"})"), Not(HasSubstr("error")));
}

}  // namespace
}  // namespace ostraka::node::testing
