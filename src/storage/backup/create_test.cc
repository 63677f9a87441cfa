// Backs up a fake in-memory cluster to a simulated disk and reads the restore points back.
#include "storage/backup/create.h"

#include "storage/backup/points_test.h"
#include "storage/backup/settings.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <set>
#include <utility>

namespace ostraka::backup::points_test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

TEST_F(Points, LeaderlessKeyspacesComeLastWithoutALeaseAndNameWhoWasEverAbsent) {
  const model::KeyspaceId later(kOrders.value() + 1);
  cluster_.now.keyspaces.front().replication = {
      .kind = model::ReplicationKind::leaderless, .read_quorum = 1, .write_quorum = 1};
  cluster_.now.keyspaces.push_back(keyspace_named("later", later, 18));
  cluster_.of(later).clear();
  for (int i = 0; i < 400; ++i) {
    cluster_.of(kOrders)[fmt::format("d{:03}", i)] = std::string(20, 'v');
  }
  cluster_.absent = {"n3"};
  cluster_.breaks_at = 18;
  ASSERT_FALSE(make().has_value());
  cluster_.absent = {"n2"};
  ASSERT_TRUE(make().has_value());
  EXPECT_THAT(cluster_.lines, ElementsAre(HasSubstr("resuming point 1")));
  EXPECT_THAT(cluster_.held, ElementsAre(kMetaShardPart, later));
  EXPECT_THAT(folder().points.at(1).parts.back().absent, ElementsAre("n2", "n3"));
  expect_point(1);
}

TEST_F(Points, EachOfAChainHasTheRowsOfItsTimestamp) {
  options_.file_bytes = 200'000;  // several files of several blocks
  for (const int changes : {500, 30, 0, 300}) {
    change(changes, 3000);
    ASSERT_TRUE(make().has_value());
  }
  cluster_.of(kOrders).clear();
  ASSERT_TRUE(make().has_value());
  change(5);
  ASSERT_TRUE(make().has_value());
  for (std::uint32_t point = 1; point <= 6; ++point) {
    expect_point(point);
  }
}

TEST_F(Points, AnIncrementHasOnlyWhatDiffers) {
  for (int i = 0; i < 500; ++i) {
    cluster_.of(kOrders)[fmt::format("d{}", i)] = std::to_string(prng_.next());
  }
  EXPECT_GT(make()->bytes(), 10'000U);
  EXPECT_EQ(make()->bytes(), 0U);
  cluster_.of(kOrders).erase("d7");
  cluster_.of(kOrders)["d8"] = "other";
  EXPECT_LT(make()->bytes(), 100U);
  options_.is_full = true;
  EXPECT_EQ(make()->base, 0U);
  ASSERT_TRUE(files_->remove_tree("point-000001").has_value());
  expect_point(4);
  EXPECT_EQ(folder().chain(3).error().context, "point-000001 is missing");
}

TEST_F(Points, AChainHasAnEnd) {
  for (std::size_t i = 0; i < kChainMax; ++i) {
    ASSERT_EQ(make()->base, i);
  }
  EXPECT_EQ(make()->base, 0U);
}

TEST_F(Points, AContinuousChainStartsAgainFromItsFullBackup) {
  options_.continuous_ms = 600'000;
  change(20);
  for (std::size_t i = 0; i < kChainMax; ++i) {
    ASSERT_EQ(make()->base, i);
    change(i == 50 ? 20 : 0);
  }
  const Manifest next = make().value();
  EXPECT_EQ(next.base, 1U);
  EXPECT_EQ(next.parts.back().since, folder().points.at(kChainMax).timestamp);
  expect_point(next.number);
  EXPECT_EQ(make()->base, next.number);
}

TEST_F(Points, AContinuousBackupRetainsVersionsForTheNextOneAndReportsAGap) {
  options_.continuous_ms = 90'000;
  const codec::Timestamp first = make()->timestamp;
  EXPECT_EQ(cluster_.retained, (std::map{std::pair(kMetaShardPart, first), {kOrders, first}}));

  // Failed attempts keep the versions since the last point, but for one period at most.
  options_.lease_ms = 1;
  for (const codec::Timestamp retained : {first, first + 30'000'000}) {
    cluster_.clock_ms += 10;
    cluster_.breaks_at = cluster_.answers + 1;
    ASSERT_FALSE(make().has_value());
    EXPECT_EQ(cluster_.retained.at(kOrders), retained);
  }
  EXPECT_THAT(cluster_.lines, Not(Contains(HasSubstr("cannot be restored"))));

  cluster_.clock_ms += 10;
  cluster_.since = first + 30'000'000;
  const Manifest second = make().value();
  EXPECT_EQ(second.parts.back().since, cluster_.since);
  EXPECT_EQ(cluster_.retained.at(kOrders), second.timestamp);
  EXPECT_THAT(cluster_.lines, Contains(HasSubstr("(database 17) cannot be restored to a time")));
}

TEST_F(Points, AManualBackupLeavesNoGapInAContinuousArchive) {
  options_.continuous_ms = 600'000;
  ASSERT_TRUE(make().has_value());
  const codec::Timestamp second = make()->timestamp;
  options_.continuous_ms = 0;
  EXPECT_EQ(make()->parts.back().since, second);
  EXPECT_EQ(cluster_.retained.at(kOrders), second);
}

TEST_F(Points, AFullBackupFollowsWhenTheLastOneIsOldEnough) {
  options_.full_every_ms = 150'000;
  std::vector<std::uint32_t> bases;
  for (int i = 0; i < 5; ++i) {
    cluster_.clock_ms = cluster_.timestamp / codec::kTimestampsPerMs + 60'000;
    bases.push_back(make()->base);
  }
  EXPECT_THAT(bases, ElementsAre(0, 1, 2, 0, 4));
}

TEST_F(Points, ABackupStartsAgainIfAFileOfItsCheckpointIsLost) {
  change(300);
  cluster_.breaks_at = 12;
  ASSERT_FALSE(make().has_value());
  ASSERT_EQ(files_->remove("point-000001/000001.rows"), base::Status());
  ASSERT_TRUE(make().has_value());
  expect_point(1);
}

TEST_F(Points, ABreakAtAnyAnswerCostsOnlyTheLastFile) {
  change(200);
  ASSERT_TRUE(make().has_value());
  const int whole = cluster_.answers;
  for (int at = 1; at < whole - 2; ++at) {
    change(20);
    cluster_.answers = 0;
    cluster_.breaks_at = at;
    ASSERT_FALSE(make().has_value());
    const codec::Timestamp timestamp = cluster_.timestamp;
    const Manifest point = make().value();
    EXPECT_EQ(point.timestamp, timestamp);
    expect_point(point.number);
    const int with_break = std::exchange(cluster_.answers, 0);
    cluster_.breaks_at = 0;
    ASSERT_TRUE(make().has_value());
    EXPECT_LE(with_break, cluster_.answers + 7) << at;  // at most one file is read again
  }
}

TEST_F(Points, ASlowBackupResumesAfterAnInterruptionWithoutAFullFile) {
  change(200);
  options_.file_bytes = 1U << 20U;
  cluster_.pace_ms = options_.lease_ms / 5;
  cluster_.breaks_at = 13;  // after two lease periods, in the second part
  ASSERT_FALSE(make().has_value());
  const codec::Timestamp timestamp = cluster_.timestamp;
  EXPECT_EQ(make().value().timestamp, timestamp);
  EXPECT_THAT(cluster_.lines, ElementsAre(HasSubstr("resuming")));
  expect_point(1);
}

TEST_F(Points, APowerLossAtAnyStepLeavesEarlierBackupsIntactAndIsRecoverable) {
  change(10);
  ASSERT_TRUE(make().has_value());
  options_.file_bytes = 400;
  const MapCluster::State before = cluster_.now;
  for (std::uint64_t step = 1;; ++step) {
    cluster_.now = before;
    change(2);
    disk_.crash_at_event(disk_.events() + step);
    const base::Result<Manifest> first = make();
    disk_.crash_power(prng_);
    files_ = disk_.open_process();
    ASSERT_THAT(folder().damaged, IsEmpty()) << step;
    if (first.has_value()) {
      expect_point(first->number);
      break;
    }
    const Manifest point = make().value();
    expect_point(point.number);
    for (std::uint32_t later = 2; later <= point.number; ++later) {
      ASSERT_TRUE(files_->remove_tree(fmt::format("point-{:06}", later)).has_value());
    }
    ASSERT_TRUE(files_->sync_directory(".").has_value());
  }
}

TEST_F(Points, AnUnavailableOrOldTimestampIsAbandoned) {
  const std::map<std::string, std::function<void()>> reasons = {
      {"too long ago", [this] { cluster_.clock_ms += options_.lease_ms + 1; }},
      {"no longer", [this] { cluster_.since = cluster_.timestamp + 1; }},
      {"different base", [this] { options_.is_full = true; }}};
  ASSERT_TRUE(make().has_value());
  for (const auto& [reason, cause] : reasons) {
    change(100);
    options_.is_full = false;
    cluster_.breaks_at = cluster_.answers + 9;
    ASSERT_FALSE(make().has_value());
    const codec::Timestamp given_up = cluster_.timestamp;
    cause();
    change(100);
    const Manifest point = make().value();
    EXPECT_GT(point.timestamp, given_up);
    EXPECT_THAT(cluster_.lines.back(), HasSubstr(reason));
    expect_point(point.number);
  }
}

TEST_F(Points, KeyspacesThatComeOrGoAreNoticed) {
  const model::KeyspaceId late(kOrders.value() + 1);
  cluster_.before_fix = [&] {
    cluster_.now.keyspaces.push_back(keyspace_named("late", late, 18));
    cluster_.of(late)["d1"] = "x";
  };
  EXPECT_NE(make()->find(late), nullptr);
  expect_point(1);
  cluster_.breaks_at = cluster_.answers + 7;
  cluster_.break_code = base::ErrorCode::not_found;
  ASSERT_TRUE(make().has_value());
  EXPECT_THAT(cluster_.lines,
              ElementsAre(HasSubstr("created or dropped"), HasSubstr("restarting the backup")));
}

TEST_F(Points, WindowsReachBackToThePreviousBackupWhereThereIsAPolicy) {
  const auto windows = [this] {
    const Manifest point = make().value();
    std::vector<codec::Timestamp> seconds;
    seconds.reserve(point.parts.size());
    for (const Part& part : point.parts) {
      seconds.push_back((point.timestamp - part.since) / 1'000'000);
    }
    return seconds;
  };
  cluster_.since -= 10'000'000;
  cluster_.now.keyspaces.push_back(keyspace_named("3", model::KeyspaceId(kOrders.value() + 1), 3));
  cluster_.of(cluster_.now.keyspaces.back().id);
  for (model::KeyspaceRecord& keyspace : cluster_.now.keyspaces) {
    keyspace.history_ms = 3'600'000;
  }
  EXPECT_THAT(windows(), ElementsAre(0, 70, 70));
  EXPECT_THAT(windows(), ElementsAre(0, 60, 60));
  cluster_.history_ms = 1;
  cluster_.now.keyspaces.back().phase = model::MigrationPhase::filling;
  EXPECT_THAT(windows(), ElementsAre(60, 60));
}

TEST_F(Points, TheLeaseIsRenewedAndGivenBack) {
  cluster_.pace_ms = options_.lease_ms / 4;
  const auto point = make();
  ASSERT_TRUE(point.has_value());
  EXPECT_EQ(cluster_.renewals, cluster_.answers);
  EXPECT_EQ(cluster_.given_back, point->timestamp);
}

TEST_F(Points, TheFolderOfAnotherClusterIsRefused) {
  ASSERT_TRUE(make().has_value());
  cluster_.name = "two";
  options_.is_full = true;
  EXPECT_EQ(make().error().code, base::ErrorCode::identity_mismatch);
}

TEST_F(Points, EveryDamagedByteIsNamedAndNothingIsBuiltOnIt) {
  cluster_.of(kMetaShardPart)["d1"] = "a value";
  ASSERT_TRUE(make().has_value());
  const std::string rows = "point-000001/000001.rows";
  const std::string manifest = "point-000001/manifest";
  for (std::uint64_t at = 0; disk_.rot(rows, at); disk_.rot(rows, at++)) {
    EXPECT_THAT(troubles(1), ElementsAre(HasSubstr(rows))) << at;
    EXPECT_EQ(make().error().context, rows + " is damaged") << at;
  }
  for (std::uint64_t at = 0; disk_.rot(manifest, at); disk_.rot(manifest, at++)) {
    EXPECT_THAT(folder().chain(1).error().context, HasSubstr(manifest)) << at;
  }
  disk_.set_contents(rows, disk_.contents(rows)->substr(0, 9));
  EXPECT_THAT(troubles(1), ElementsAre(HasSubstr("has 9 bytes")));
  ASSERT_TRUE(files_->rename(manifest, "aside").has_value());
  EXPECT_EQ(folder().chain(1).error().context, manifest + " is missing");
  ASSERT_TRUE(files_->rename("aside", manifest).has_value());
  ASSERT_TRUE(files_->remove(rows).has_value());
  EXPECT_THAT(troubles(1), ElementsAre(rows + " is missing"));
  options_.is_full = true;
  expect_point(make()->number);
}

TEST_F(Points, APointThatStartsAgainReusesNoFileName) {
  change(300);
  const std::string settings = "point-000001/settings";
  std::map<std::string, std::string> copied;
  for (const int answers : {12, 1, 12, 1000}) {
    cluster_.clock_ms += options_.lease_ms + 1;
    cluster_.breaks_at = cluster_.answers + answers;
    if (!make().has_value()) {
      ASSERT_TRUE(write_settings(*files_, *folder().unfinished, {.changes_ms = {1}}));
    }
    for (const std::string& path : disk_.paths()) {
      const std::string contents = disk_.contents(path).value_or("");
      EXPECT_TRUE(copied.emplace(path, contents).first->second == contents ||
                  path.ends_with("unfinished") || path == settings)
          << path;
    }
  }
  expect_point(1);
  const Manifest point = folder().points.at(1);
  EXPECT_EQ(decode_settings(disk_.contents(settings).value_or(""), point.timestamp), Settings())
      << "earlier releases read only this file";
  disk_.set_contents(settings, copied.at(settings));
  EXPECT_EQ(read_settings(*files_, point), Settings()) << "a copy has kept the first file";
}

TEST_F(Points, AScheduleReplacesADamagedChainByAFullBackup) {
  options_.replaces_damaged_chain = true;
  change(20);
  std::uint32_t full = make().value().number;
  for (const char* lost : {"/manifest", "", "/000001.rows"}) {
    ASSERT_EQ(make().value().base, full);
    ASSERT_TRUE(files_->remove_tree(fmt::format("point-{:06}{}", full, lost)));
    cluster_.lines.clear();
    const Manifest point = make().value();
    EXPECT_EQ(point.base, 0U);
    EXPECT_THAT(cluster_.lines, Contains(HasSubstr("is missing: creating a full backup")));
    expect_point(point.number);
    full = point.number;
  }
}

TEST_F(Points, AnUnreadableKeyspaceIsNamedOrOmittedAndLaterReadInFull) {
  const model::KeyspaceId later(kOrders.value() + 1);
  cluster_.now.keyspaces.front().store = "cold";
  cluster_.now.keyspaces.push_back(keyspace_named("later", later, 18));
  cluster_.of(later)["d1"] = "x";
  cluster_.of(kOrders) = {{"d1", "kept"}, {"d2", "deleted"}};
  ASSERT_TRUE(make().has_value());
  cluster_.break_code = base::ErrorCode::object_damaged;
  cluster_.breaks_at = cluster_.answers + 7;
  EXPECT_THAT(make().error().context,
              HasSubstr("'orders' (database 17) could not be read: broken"));

  options_.skips_unreadable = true;
  cluster_.breaks_at = cluster_.answers + 7;
  const Manifest point = make().value();
  EXPECT_EQ(folder().points.at(2).omitted.at(0).keyspace, kOrders);
  EXPECT_EQ(point.find(kOrders), nullptr);
  cluster_.kept.at(point.timestamp).rows.erase(kOrders);
  expect_point(2);

  cluster_.of(kOrders).erase("d2");
  EXPECT_THAT(make().value().omitted, IsEmpty());
  expect_point(3);
}

}  // namespace
}  // namespace ostraka::backup::points_test
