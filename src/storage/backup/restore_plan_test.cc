// Choice of the restore point and of the databases to restore.
#include "storage/backup/restore_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace ostraka::backup {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr std::int64_t kNoonMs = 1'772'366'400'000;

class Plans : public ::testing::Test {
 protected:
  Plans() {
    point_.parts.emplace_back().keyspace.id = kMetaShardPart;
    point_.parts.front().since = point_.timestamp;
  }

  model::KeyspaceRecord& add(std::string name, std::uint32_t database, std::int64_t since_ms) {
    model::KeyspaceRecord& keyspace = directory_.keyspaces.emplace_back();
    keyspace.id = model::KeyspaceId(model::kPartitionedFirst.value() + database);
    keyspace.name = std::move(name);
    keyspace.database = database;
    point_.parts.push_back({.keyspace = keyspace, .since = since_ms * codec::kTimestampsPerMs});
    return keyspace;
  }
  std::string refusal(const RestoreRequest& restore_request) {
    return plan_restore(point_, directory_, restore_request).error().context;
  }

  Manifest point_{.number = 1, .timestamp = (kNoonMs * codec::kTimestampsPerMs) + 500};
  model::Directory directory_;
};

TEST_F(Plans, ATimeBelongsToTheFirstBackupThatIsNotEarlier) {
  Folder folder;
  EXPECT_EQ(choose_point(folder, {}).error().code, base::ErrorCode::not_found);
  folder.points[1] = point_;
  folder.points[2].timestamp = point_.timestamp + 60'000'000;
  EXPECT_EQ(choose_point(folder, {}), 2U);
  EXPECT_EQ(choose_point(folder, {.at_ms = kNoonMs}), 1U);
  EXPECT_EQ(timestamp_of(point_, {.at_ms = kNoonMs}), point_.timestamp);
  EXPECT_EQ(choose_point(folder, {.at_ms = kNoonMs + 1}), 2U);
  EXPECT_THAT(choose_point(folder, {.at_ms = kNoonMs + 60'001}).error().context,
              HasSubstr("the latest restore point, which was taken at 2026-03-01T12:01:00.000Z"));
  folder.damaged[3] = "damaged";
  EXPECT_EQ(choose_point(folder, {}), 3U);  // no silent fallback to an older point
}

TEST_F(Plans, ATimeAfterTheChosenBackupIsRefused) {
  EXPECT_THAT(refusal({.point = 1, .at_ms = kNoonMs + 1}), HasSubstr("later than point 1"));
}

TEST_F(Plans, WhatHasNoHistoryThenIsNamedUnlessItIsLeftOut) {
  add("long", 17, kNoonMs - 9000);
  add("short", 18, kNoonMs - 1000);
  add("dropped", 19, 1);
  point_.parts.pop_back();
  RestoreRequest restore_request{.at_ms = kNoonMs - 5000};
  EXPECT_THAT(
      refusal(restore_request),
      AllOf(HasSubstr("databases 0 to 15: only at 2026-03-01T12:00:00.000Z"),
            HasSubstr("'short' (database 18): from 2026-03-01T11:59:59.000Z to"),
            HasSubstr("'dropped' (database 19): dropped before"), Not(HasSubstr("'long'"))));
  restore_request.keyspaces = {"long"};
  restore_request.databases = {17};
  EXPECT_EQ(plan_restore(point_, directory_, restore_request)->size(), 1U);
  EXPECT_EQ(meta_shard_timestamp_of(point_, restore_request), point_.timestamp);
  EXPECT_THAT(refusal({.keyspaces = {"nope"}}), HasSubstr("keyspace 'nope' did not exist"));
  EXPECT_THAT(refusal({.databases = {16}}), HasSubstr("database 16 did not exist"));
}

TEST_F(Plans, ALeaderlessKeyspaceHasNoRestoreTimeNotEvenThatOfItsBackup) {
  add("carts", 23, kNoonMs).replication.kind = model::ReplicationKind::leaderless;
  point_.parts.back().keyspace = directory_.keyspaces.back();
  EXPECT_EQ(plan_restore(point_, directory_, {})->back().database, 23U);
  EXPECT_THAT(refusal({.at_ms = kNoonMs}),
              HasSubstr("'carts' (database 23): leaderless keyspaces do not"));
  EXPECT_TRUE(plan_restore(point_, directory_, {.at_ms = kNoonMs, .databases = {0}}).has_value());
}

TEST_F(Plans, ADatabaseThatMovesIsTakenFromWhereClientsUsedIt) {
  using model::MigrationPhase;
  for (std::uint32_t database = 0;
       const MigrationPhase phase :
       {MigrationPhase::filling, MigrationPhase::taking_over, MigrationPhase::serving,
        MigrationPhase::emptying, MigrationPhase::handing_back}) {
    add(std::to_string(database), database, kNoonMs).phase = phase;
    ++database;
  }
  const std::vector<RestoredDatabase> plan = plan_restore(point_, directory_, {}).value();
  ASSERT_EQ(plan.size(), kMetaShardDatabases);
  for (const RestoredDatabase& restored : plan) {
    EXPECT_EQ(restored.keyspace.has_value(), restored.database >= 2 && restored.database <= 4);
  }
}

TEST_F(Plans, SplitPointsArePlainLettersAndSplitNoHashTag) {
  const model::KeyspaceId id = add("orders", 17, kNoonMs).id;
  const auto cut_at = [&](std::string lower) {
    model::ShardBounds& bounds = directory_.shards.emplace_back().bounds;
    bounds.keyspace = id;
    bounds.lower = std::move(lower);
  };
  for (const char* lower : {"", "\x01", "a\xff", "a\xfe", "m", "{tag}x"}) {
    cut_at(lower);
  }
  EXPECT_THAT(plan_restore(point_, directory_, {})->back().split_points,
              ElementsAre("a", "m", "{tag}"));
  for (int i = 0; i < 1000; ++i) {
    cut_at("n" + std::to_string(i));
  }
  EXPECT_EQ(plan_restore(point_, directory_, {})->back().split_points.size(), 250U);
}

}  // namespace
}  // namespace ostraka::backup
