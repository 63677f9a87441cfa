// Tests the detection of the memory limit and the defaults derived from it.
#include "server/process/memory_limit.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace ostraka::server {
namespace {

class CgroupLimit : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root); }
  void write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  }

  std::string root = ::testing::TempDir() + "ostraka-XXXXXX";
};

TEST_F(CgroupLimit, IsTheLowestOfAGroupAndItsAncestors) {
  EXPECT_EQ(cgroup_memory_limit(root), std::nullopt);
  write("/proc/self/cgroup", "0::/system.slice/ostraka.service\n");
  write("/sys/fs/cgroup/system.slice/ostraka.service/memory.max", "max\n");
  EXPECT_EQ(cgroup_memory_limit(root), std::nullopt);
  write("/sys/fs/cgroup/system.slice/memory.max", "2000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 2000U);
  write("/sys/fs/cgroup/system.slice/ostraka.service/memory.max", "1000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 1000U);
}

TEST_F(CgroupLimit, IsFoundAtTheMountPointOfAVersionOneContainer) {
  write("/proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n0::/\n");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "3000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 3000U);
}

TEST(MemorySizes, ShrinkWithTheLimit) {
  constexpr std::size_t kMebibyte = std::size_t{1} << 20;
  const MemorySizes full{.cache_bytes = 320 * kMebibyte, .client_bytes = 512 * kMebibyte};
  EXPECT_EQ(scale_defaults(full, 64'000 * kMebibyte).cache_bytes, full.cache_bytes);
  EXPECT_EQ(scale_defaults(full, 2048 * kMebibyte).client_bytes, full.client_bytes);
  EXPECT_EQ(scale_defaults(full, 1024 * kMebibyte).cache_bytes, 160 * kMebibyte);
  EXPECT_EQ(scale_defaults(full, 1536 * kMebibyte).client_bytes, 384 * kMebibyte);
  EXPECT_EQ(scale_defaults(full, 100 * kMebibyte).client_bytes, 256 * kMebibyte);
}

}  // namespace
}  // namespace ostraka::server
