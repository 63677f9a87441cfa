// Tests the log lines about clock skew.
#include "cluster/membership/clock_skew_monitor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::cluster {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class Lines final : public Log {
 public:
  void write(LogLevel, std::string_view line) override { told.emplace_back(line); }
  std::vector<std::string> told;
};

class ClockSkewMonitorTest : public ::testing::Test {
 protected:
  std::vector<std::string> tick() {
    report.tick(status);
    return std::exchange(lines.told, {});
  }
  Lines lines;
  ClockSkewMonitor report{lines, [](model::NodeId id) { return "n" + std::to_string(id.value()); }};
  replica::Status status;
};

TEST_F(ClockSkewMonitorTest, ALogTimeThatIsAheadIsReportedOnceAndWhenItIsOver) {
  EXPECT_THAT(tick(), IsEmpty());
  status.log_time_ahead = base::Duration::seconds(3600);
  EXPECT_THAT(tick(), ElementsAre(HasSubstr("3600.0 s behind log time")));
  status.log_time_ahead = base::Duration::milliseconds(900);
  EXPECT_THAT(tick(), IsEmpty());
  status.log_time_ahead = base::Duration::milliseconds(100);
  EXPECT_THAT(tick(), ElementsAre(HasSubstr("agrees with log time again")));
  EXPECT_THAT(tick(), IsEmpty());
}

TEST_F(ClockSkewMonitorTest, AFenceIsReportedOnceAndWhenItIsOver) {
  const auto look_at = [this](replica::ClockTrust trust, std::int64_t correction_ms) {
    report.tick(replica::ClockFenceStatus{.trust = trust, .correction_ms = correction_ms});
    return std::exchange(lines.told, {});
  };
  using enum replica::ClockTrust;
  EXPECT_THAT(look_at(trusted, 0), IsEmpty());
  EXPECT_THAT(look_at(fenced, -2500), ElementsAre(HasSubstr("2.5 s ahead of the time of a major")));
  EXPECT_THAT(look_at(fenced, -2600), IsEmpty());
  EXPECT_THAT(look_at(trusted, 0), ElementsAre(HasSubstr("is used again")));
  EXPECT_THAT(look_at(suspect, 7000), ElementsAre(HasSubstr("7.0 s behind the time before")));
}

TEST_F(ClockSkewMonitorTest, AClockAheadOfTheOthersIsReported) {
  status.log_time_ahead = base::Duration::milliseconds(-20'000);
  status.protocol.leader = model::NodeId(2);
  for (int i = 0; i < 5; ++i) {
    EXPECT_THAT(tick(), IsEmpty());  // it may be catching up
  }
  EXPECT_THAT(tick(), ElementsAre(HasSubstr("20.0 s ahead of log time")));
}

TEST_F(ClockSkewMonitorTest, ANodeThatReplaysOldEntriesDoesNotDoubtItsClock) {
  status.log_time_ahead = base::Duration::milliseconds(-20'000);
  status.protocol.leader = model::NodeId(2);
  status.protocol.term = model::Term(3);
  status.applied_term = model::Term(2);
  for (int i = 0; i < 20; ++i) {
    EXPECT_THAT(tick(), IsEmpty());
  }
}

TEST_F(ClockSkewMonitorTest, DriftingClocksAreReportedByName) {
  status.clocks = {{.id = model::NodeId(2)}, {.id = model::NodeId(3)}};
  EXPECT_THAT(tick(), IsEmpty());
  status.clocks[1].differs = true;
  status.clocks[1].parts_per_million = -50'000;
  EXPECT_THAT(tick(), ElementsAre(HasSubstr("clock of n3 runs 5.0 % slower")));
  EXPECT_THAT(tick(), IsEmpty());
  status.clocks[1].differs = false;
  EXPECT_THAT(tick(), ElementsAre(HasSubstr("clock of n3 runs as fast")));
}

}  // namespace
}  // namespace ostraka::cluster
