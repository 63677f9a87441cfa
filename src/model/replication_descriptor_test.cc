// Tests that the capabilities of each replication kind are consistent.
#include "model/replication_descriptor.h"

#include "model/replication_names.h"
#include "model/shard.h"

#include <gtest/gtest.h>

#include <cstddef>

namespace ostraka::model {
namespace {

TEST(ReplicationDescriptor, AShardIdentifierGivesTheDescriptorOfItsKeyspace) {
  const ShardId last_by_consensus(kFirstPrimaryBackupShard.value() - 1);
  EXPECT_EQ(descriptor_of(kMetaShard), descriptor_of(ReplicationKind::consensus));
  EXPECT_EQ(descriptor_of(last_by_consensus), descriptor_of(ReplicationKind::consensus));
  EXPECT_EQ(descriptor_of(kFirstPrimaryBackupShard),
            descriptor_of(ReplicationKind::primary_backup));
  EXPECT_EQ(descriptor_of(kFirstPrimaryBackupShard), descriptor_of(ReplicationKind::chain));
}

TEST(ReplicationDescriptor, TheDefaultReplicationNeverAcknowledgesEarly) {
  EXPECT_TRUE(descriptor_of(Replication{}).uses_consensus_engine);
  EXPECT_FALSE(descriptor_of(Replication{}).may_acknowledge_early);
}

TEST(ReplicationDescriptor, EveryKindWithShardsHasExactlyOneSourceOfLeaders) {
  for (std::size_t number = 0; number < kReplicationKindNames.size(); ++number) {
    SCOPED_TRACE(kReplicationKindNames.at(number));
    const ReplicationDescriptor kind = descriptor_of(static_cast<ReplicationKind>(number));
    EXPECT_EQ(kind.has_shards, kind.uses_consensus_engine || kind.has_external_configuration);
    EXPECT_FALSE(kind.uses_consensus_engine && kind.has_external_configuration);
  }
}

TEST(ReplicationDescriptor, NoKindHasACapabilityWithoutItsPrerequisite) {
  for (std::size_t number = 0; number < kReplicationKindNames.size(); ++number) {
    SCOPED_TRACE(kReplicationKindNames.at(number));
    const ReplicationDescriptor kind = descriptor_of(static_cast<ReplicationKind>(number));
    EXPECT_TRUE(!kind.can_quiesce || kind.needs_majority);
    // A split passes the configuration on through the log.
    EXPECT_TRUE(!kind.can_split_and_merge || (kind.has_shards && !kind.has_external_configuration));
  }
}

}  // namespace
}  // namespace ostraka::model
