#include "node/server/backup/backup_schedule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using web_console::BackupState;

// Time advances in ticks of one second. A backup ends at the tick after its start.
class ScheduleTest : public ::testing::Test, public web_console::BackupRunner, public cluster::Log {
 protected:
  static constexpr std::int64_t kInterval = 3600;
  static constexpr std::int64_t kEpoch = 1'800'000'000;

  std::string directory() const override { return "s3://backups"; }
  base::Status start(const web_console::BackupRequest& /*request*/) override {
    starts_.push_back(second_);
    return {};
  }
  web_console::BackupJob job() override {
    if (outcome_ == BackupState::done && records_) {
      record(starts_.back());
    }
    return {.state = outcome_, .output = output_};
  }
  web_console::BackupJob listing() override { return {}; }
  void write(cluster::LogLevel /*level*/, std::string_view line) override { logged_ = line; }

  void record(std::int64_t second) {
    duty_.last_backup = base::WallTime::from_milliseconds((kEpoch + second) * 1000);
  }
  void run_until(std::int64_t end) {
    for (; second_ < end; ++second_) {
      schedule_.tick(base::Instant() + base::Duration::seconds(second_),
                     base::WallTime::from_milliseconds((kEpoch + second_) * 1000),
                     leads_ ? std::optional(duty_) : std::nullopt);
    }
  }

  BackupSchedule schedule_{base::Duration::seconds(kInterval), *this, *this};
  BackupSchedule::Duty duty_{.request = {.endpoint = "n1:6379"}};
  BackupState outcome_ = BackupState::done;
  std::string output_ = "first\nsecond\n";
  bool leads_ = true;
  bool records_ = true;
  std::int64_t second_ = 0;
  std::vector<std::int64_t> starts_;
  std::string logged_;
};

TEST_F(ScheduleTest, TheLeaderBacksUpOncePerIntervalEvenIfItsBackupsAreNotRecorded) {
  run_until(kInterval + 100);
  records_ = false;
  run_until(3 * kInterval + 100);
  EXPECT_THAT(starts_, ElementsAre(2, kInterval + 2, 2 * kInterval + 2, 3 * kInterval + 2));
}

TEST_F(ScheduleTest, ANewLeaderContinuesTheScheduleOfTheOldOne) {
  leads_ = false;
  run_until(2 * kInterval);
  EXPECT_THAT(starts_, IsEmpty());
  leads_ = true;
  run_until(2 * kInterval + 1);
  record(2 * kInterval - 100);  // applied only after the election
  run_until(3 * kInterval);
  EXPECT_THAT(starts_, ElementsAre(3 * kInterval - 100));
}

TEST_F(ScheduleTest, FailuresAreLoggedCountedAndRetriedWithGrowingPauses) {
  outcome_ = BackupState::failed;
  run_until(1000);
  EXPECT_THAT(starts_, ElementsAre(2, 8, 19, 40, 81, 162, 323, 624, 925));
  EXPECT_EQ(logged_, "the scheduled backup to s3://backups failed: first; second");
  base::MetricsText metrics;
  schedule_.append_metrics(metrics);
  EXPECT_THAT(metrics.text(), HasSubstr("\nostraka_backup_scheduled_failures_total 9\n"));
}

TEST_F(ScheduleTest, BackupsNeverOverlap) {
  outcome_ = BackupState::running;
  run_until(3 * kInterval);
  EXPECT_THAT(starts_, ElementsAre(2));
}

TEST_F(ScheduleTest, ARecordFromTheFarFutureDoesNotStopTheBackups) {
  record(1000 * kInterval);
  run_until(100);
  EXPECT_THAT(starts_, ElementsAre(2));
}

TEST_F(ScheduleTest, IncompletePointsSlowDownToOnePerInterval) {
  outcome_ = BackupState::failed;
  output_ = "the restore point is incomplete\n";
  run_until(2 * kInterval);
  starts_.clear();
  run_until(5 * kInterval);
  EXPECT_EQ(starts_.size(), 3U);
}

}  // namespace
}  // namespace ostraka::server
