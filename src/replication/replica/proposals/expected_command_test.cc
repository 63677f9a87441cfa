// Tests whether a push and the command of the blocked client that it wakes share a log entry.
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace ostraka::replica::testing {
namespace {

class HandOver : public ::testing::Test {
 protected:
  HandOver() {
    world_.lead();
    world_.register_session();
  }

  void run_us(std::int64_t time) { world_.run(base::Duration::microseconds(time)); }
  void submit() { ASSERT_TRUE(world_.submit(++serial_, set_command("k", "v")).has_value()); }
  [[nodiscard]] std::uint64_t proposed() const {
    return world_.replica->counters().entries_proposed;
  }
  // The number of entries in the last of many rounds.
  std::uint64_t entries_with(std::int64_t round_trip_us, std::int64_t disk_us) {
    std::uint64_t entries = 0;
    for (int i = 0; i < 60; ++i) {
      const std::uint64_t before = proposed();
      submit();
      world_.replica->expect_command();
      run_us(round_trip_us);
      submit();
      run_us(disk_us);
      while (world_.sessions.told.size() <= serial_) {
        world_.log.complete(1);
        run_us(50);
      }
      entries = proposed() - before;
    }
    return entries;
  }

  DriverWorld world_;
  std::uint64_t serial_ = 0;
};

TEST_F(HandOver, WhereTheDiskIsSlowerThanTheNetworkOneWriteDoesForBoth) {
  EXPECT_EQ(entries_with(100, 600), 1U);
  EXPECT_EQ(entries_with(600, 100), 2U) << "the push would only be late";
  EXPECT_EQ(entries_with(100, 600), 1U);
}

TEST_F(HandOver, ACommandThatNeverComesHoldsThePushUpForOneCommitAtMost) {
  ASSERT_EQ(entries_with(100, 600), 1U);
  const std::uint64_t before = proposed();
  submit();
  world_.replica->expect_command();
  run_us(300);
  EXPECT_EQ(proposed(), before);
  run_us(500);
  EXPECT_EQ(proposed(), before + 1);
}

TEST_F(HandOver, NothingWaitsWhenNobodyWasCalled) {
  ASSERT_EQ(entries_with(100, 600), 1U);
  const std::uint64_t before = proposed();
  submit();
  run_us(50);
  EXPECT_EQ(proposed(), before + 1);
}

}  // namespace
}  // namespace ostraka::replica::testing
