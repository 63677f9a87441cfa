// Tests of the cluster version: no new format is written before it is raised, and a binary that
// does not support it stops.
#include "base/bytes.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::kv {
namespace {

using testing::op;
using testing::OpCode;
using testing::Replica;
using testing::World;

std::string version_body(std::uint64_t version) {
  std::string body;
  base::Writer(body).varint(version);
  return body;
}

class ClusterVersion : public ::testing::Test {
 protected:
  void raise(Replica& replica, std::uint64_t version) {
    codec::EntryHeader header;
    header.type = codec::EntryType::raise_cluster_version;
    replica.apply(header, {version_body(version)});
  }
  std::string applied_record() {
    std::string value;
    const auto found = world.engine().get(port::Family::meta,
                                          meta_key(model::ShardId(1), MetaKind::applied), value);
    EXPECT_TRUE(found.has_value() && *found);
    return value;
  }
  static StateMachineOptions knows(std::uint16_t version) {
    return {.write_behind_bytes = 0, .version_known = model::ClusterVersion(version)};
  }

  World world;
};

TEST_F(ClusterVersion, StateOfTheFirstVersionIsThatOfTheFirstRelease) {
  Replica replica(world, model::ShardId(1));
  replica.run(op(OpCode::set, "a", "1"));
  EXPECT_EQ(replica.machine().cluster_version(), model::kClusterVersionFirst);
  const std::string record = applied_record();
  EXPECT_EQ(record.size(), 25U);
  EXPECT_EQ(record[0], '\1');
}

TEST_F(ClusterVersion, IsRaisedByItsEntryAndStaysOverRestarts) {
  Replica replica(world, model::ShardId(1));
  replica.run(op(OpCode::set, "a", "1"));
  const std::uint64_t before = replica.hash();
  raise(replica, 2);
  EXPECT_EQ(replica.machine().cluster_version(), model::ClusterVersion(2));
  EXPECT_NE(replica.hash(), before);
  EXPECT_EQ(applied_record()[0], '\2');
  raise(replica, 1);  // proposed by a leader with stale information
  EXPECT_EQ(replica.machine().cluster_version(), model::ClusterVersion(2));
  world.checkpoint();
  replica.stop();
  world.crash();
  replica.restart();
  EXPECT_EQ(replica.machine().cluster_version(), model::ClusterVersion(2));
}

TEST_F(ClusterVersion, StopsWhoDoesNotKnowIt) {
  Replica replica(world, model::ShardId(1), {}, knows(1));
  replica.run(op(OpCode::set, "a", "1"));
  const model::LogIndex before = replica.machine().applied();
  codec::EntryHeader header;
  header.type = codec::EntryType::raise_cluster_version;
  replica.append(header, {version_body(2)});
  const base::Status applied = replica.machine().apply({&replica.log().back(), 1}, replica.told);
  ASSERT_FALSE(applied.has_value());
  EXPECT_EQ(applied.error().code, base::ErrorCode::format_unknown);
  EXPECT_EQ(replica.machine().applied(), before);
}

TEST_F(ClusterVersion, StateOfALaterOneIsRefusedByName) {
  Replica replica(world, model::ShardId(1));
  raise(replica, 2);
  ASSERT_TRUE(replica.machine().write_out().has_value());
  StateMachine older(model::ShardId(1), world.engine(), {}, knows(1));
  const auto loaded = older.load();
  ASSERT_FALSE(loaded.has_value());
  EXPECT_EQ(loaded.error().code, base::ErrorCode::format_unknown);
  EXPECT_EQ(loaded.error().context,
            "the cluster is at version 2, and this program knows none above 1");
}

}  // namespace
}  // namespace ostraka::kv
