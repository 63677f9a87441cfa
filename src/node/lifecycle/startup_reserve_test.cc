// Tests the ballast file that lets a node start on a full disk.
#include "node/lifecycle/startup_reserve.h"

#include "base/prng.h"
#include "platform/sim_ports/sim_disk.h"

#include <gtest/gtest.h>

namespace ostraka::node {
namespace {

TEST(BallastFile, IsKeptWhenSpaceIsPlentifulAndReleasedByAStartOnAFullDisk) {
  sim_ports::SimDisk disk;
  auto files = disk.open_process();
  EXPECT_FALSE(ensure_ballast_file(*files).value());
  EXPECT_EQ(disk.used_bytes(), kBallastBytes);
  EXPECT_FALSE(ensure_ballast_file(*files).value());
  disk.set_capacity(disk.used_bytes());
  EXPECT_TRUE(ensure_ballast_file(*files).value());
  EXPECT_EQ(disk.used_bytes(), 0U);
  disk.set_capacity(kStartBytesMin - 1);
  const auto second = ensure_ballast_file(*files);
  ASSERT_FALSE(second.has_value()) << "there is none twice";
  EXPECT_EQ(second.error().code, base::ErrorCode::disk_full);
  disk.set_capacity(sim_ports::SimDisk::kUnlimited);
  EXPECT_FALSE(ensure_ballast_file(*files).value());
  EXPECT_EQ(disk.used_bytes(), kBallastBytes);
}

TEST(BallastFile, IsNotTakenFromASmallDisk) {
  sim_ports::SimDisk disk(4 * kBallastBytes);
  auto files = disk.open_process();
  EXPECT_FALSE(ensure_ballast_file(*files).value());
  EXPECT_EQ(disk.used_bytes(), 0U);
}

}  // namespace
}  // namespace ostraka::node
