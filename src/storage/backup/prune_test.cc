#include "storage/backup/prune.h"

#include "storage/backup/points_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string_view>

namespace ostraka::backup::points_test {
namespace {

// The points are one minute apart.
class Pruning : public Points {
 protected:
  static constexpr std::int64_t kMinute = 60'000;

  // 'F' is a full backup, and 'i' an incremental one.
  void make_points(std::string_view kinds) {
    for (const char kind : kinds) {
      change(2);
      options_.is_full = kind == 'F';
      ASSERT_TRUE(make().has_value());
    }
  }
  base::Result<std::uint32_t> first_kept(const Retention& retention, std::int64_t later_ms = 0) {
    return first_kept_point(*files_, folder(), retention,
                            cluster_.timestamp / codec::kTimestampsPerMs + later_ms);
  }
};

TEST_F(Pruning, KeepsWholeChainsAndThePointAtTheStartOfThePeriod) {
  EXPECT_EQ(first_kept({}), 0U);
  make_points("FiiFiiFi");
  EXPECT_EQ(first_kept({}), 7U);
  EXPECT_EQ(first_kept({.latest_points = 2}), 7U);
  EXPECT_EQ(first_kept({.latest_points = 3}), 4U);
  EXPECT_EQ(first_kept({.period_ms = kMinute}), 7U);
  EXPECT_EQ(first_kept({.period_ms = kMinute + 1}), 4U);
  EXPECT_EQ(first_kept({.period_ms = 4 * kMinute}), 4U);
  EXPECT_EQ(first_kept({.period_ms = 4 * kMinute + 1}), 1U);
  EXPECT_EQ(first_kept({.period_ms = kMinute, .latest_points = 6}), 1U);
}

TEST_F(Pruning, NeitherAPauseOfTheBackupsNorOneWrongClockExpiresMore) {
  make_points("FFFF");
  EXPECT_EQ(first_kept({.period_ms = 2 * kMinute}, 1000 * kMinute), 2U);
  const std::int64_t error_ms = 1000 * kMinute;
  cluster_.timestamp += error_ms * codec::kTimestampsPerMs;
  make_points("F");
  EXPECT_EQ(first_kept({.period_ms = 2 * kMinute}, -error_ms), 3U);
}

TEST_F(Pruning, NothingExpiresWhileTheLatestPointLacksAFile) {
  make_points("FFi");
  ASSERT_EQ(files_->remove("point-000002/000001.rows"), base::Status());
  EXPECT_EQ(first_kept({}).error().code, base::ErrorCode::corruption);
  ASSERT_TRUE(disk_.rot("point-000003/manifest", 20));
  EXPECT_EQ(first_kept({}).error().code, base::ErrorCode::corruption);
}

TEST_F(Pruning, NothingExpiresWhileAFileOfTheLatestChainIsDamaged) {
  make_points("FFi");
  ASSERT_TRUE(disk_.rot("point-000002/000001.rows", 20));
  ASSERT_FALSE(first_kept({}).has_value());
  EXPECT_EQ(first_kept({}).error().code, base::ErrorCode::corruption);
  EXPECT_EQ(first_kept({.latest_points = 3}), 1U);  // nothing would be deleted, so nothing is read
  make_points("F");
  EXPECT_EQ(first_kept({}), 4U);
}

TEST_F(Pruning, AKeptPointWithADamagedManifestKeepsItsPossibleBases) {
  make_points("FFiiiF");
  ASSERT_TRUE(disk_.rot("point-000004/manifest", 20));
  EXPECT_EQ(first_kept({.latest_points = 2}), 2U);
  EXPECT_EQ(first_kept({}), 6U);
}

TEST_F(Pruning, AfterAPowerLossAtAnyStepEveryListedPointCanBeRestored) {
  make_points("FiFi");
  std::map<std::string, std::string> before;
  for (const std::string& path : disk_.paths()) {
    if (const auto contents = disk_.contents(path); contents.has_value() && path.contains('/')) {
      before[path] = *contents;
    }
  }
  const auto prune = [this] {
    return delete_points_before(*files_, folder(), 3, 0, [](std::uint32_t) {});
  };
  for (std::uint64_t step = 1;; ++step) {
    disk_.crash_at_event(disk_.events() + step);
    const bool is_done = prune().has_value();
    disk_.crash_power(prng_);
    files_ = disk_.open_process();
    ASSERT_THAT(folder().damaged, ::testing::IsEmpty()) << step;
    for (const auto& [number, point] : folder().points) {
      EXPECT_TRUE(folder().chain(number).has_value() && troubles(number).empty()) << step;
    }
    if (is_done) {
      EXPECT_GT(step, 20U);
      break;
    }
    ASSERT_EQ(prune(), base::Status());
    ASSERT_THAT(files_->list(".").value(), ::testing::ElementsAre("point-000003", "point-000004"));
    for (const auto& [path, contents] : before) {
      ASSERT_EQ(files_->make_directory(path.substr(0, path.find('/'))), base::Status());
      ASSERT_EQ(files_->sync_directory("."), base::Status());
      ASSERT_EQ(port::replace_file(*files_, path, contents), base::Status());
    }
  }
  expect_point(4);
}

TEST_F(Pruning, TheLastBackupOfAnOmittedKeyspaceStays) {
  using ::testing::Key;
  cluster_.now.keyspaces.front().store = "cold";
  make_points("FFi");
  options_.skips_unreadable = true;
  cluster_.break_code = base::ErrorCode::store_unavailable;
  for (int i = 0; i < 2; ++i) {
    cluster_.breaks_at = cluster_.answers + 7;
    make_points("F");
  }
  ASSERT_TRUE(delete_points_before(*files_, folder(), first_kept({}).value(), 0, [](auto) {}));
  EXPECT_THAT(folder().points, ::testing::ElementsAre(Key(2), Key(3), Key(5)));
  expect_point(3);
}

}  // namespace
}  // namespace ostraka::backup::points_test
