// Tests the detection of the memory and CPU limits, and the defaults derived from them.
#include "node/server/process/memory_limit.h"

#include "node/server/process/cpu_limit.h"
#include "node/server/run.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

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

TEST_F(CgroupLimit, IsTheLowerOfTheThrottlingLimitAndTheHardLimit) {
  write("/proc/self/cgroup", "0::/system.slice/ostraka.service\n");
  write("/sys/fs/cgroup/system.slice/ostraka.service/memory.high", "max\n");
  write("/sys/fs/cgroup/system.slice/ostraka.service/memory.max", "3000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 3000U);
  write("/sys/fs/cgroup/system.slice/memory.high", "2000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 2000U);
  write("/sys/fs/cgroup/system.slice/ostraka.service/memory.max", "1000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 1000U);
}

TEST_F(CgroupLimit, IncludesTheAncestorsThatAVersionOneContainerCannotSee) {
  write("/proc/self/cgroup", "4:memory:/task/container\n");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  write("/sys/fs/cgroup/memory/memory.stat", "rss 7\nhierarchical_memory_limit 3000\nswap 0\n");
  EXPECT_EQ(cgroup_memory_limit(root), 3000U);
}

TEST_F(CgroupLimit, IsFoundAtTheMountPointOfAVersionOneContainer) {
  write("/proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n0::/\n");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "3000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 3000U);
}

TEST_F(CgroupLimit, OfCoresIsTheLowestQuotaInEitherVersion) {
  write("/proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n0::/pod/container\n");
  write("/sys/fs/cgroup/pod/container/cpu.max", "max 100000\n");
  write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(cgroup_core_limit(root), std::nullopt);
  write("/sys/fs/cgroup/pod/cpu.max", "650000 100000\n");
  EXPECT_EQ(cgroup_core_limit(root), 6U);
  write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000\n");
  EXPECT_EQ(cgroup_core_limit(root), 0U);
}

TEST(AutomaticReactors, LeaveCoresToTheStorageEngine) {
  for (const auto& [cores, reactors] :
       {std::pair(0U, 1U), {3U, 1U}, {4U, 3U}, {6U, 4U}, {96U, 4U}}) {
    EXPECT_EQ(reactors_for(cores), reactors) << cores;
  }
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

TEST(MemorySizes, AutoGivesTheCachesAShareOfTheMemoryAboveTwoGibibytes) {
  constexpr std::size_t kMebibyte = std::size_t{1} << 20;
  const MemorySizes defaults{.cache_bytes = 320 * kMebibyte, .block_cache_bytes = 64 * kMebibyte};
  EXPECT_EQ(grow_caches(defaults, 1024 * kMebibyte).cache_bytes, defaults.cache_bytes);
  EXPECT_EQ(grow_caches(defaults, 18'432 * kMebibyte).cache_bytes, 4416 * kMebibyte);
  EXPECT_EQ(grow_caches(defaults, 18'432 * kMebibyte).block_cache_bytes, 1088 * kMebibyte);
  EXPECT_EQ(grow_caches(defaults, 1'000'000 * kMebibyte).cache_bytes, kRecordCacheBytesMax);
}

void crash(int signal, bool has_address_space) {
  constexpr rlim_t kRoomForSanitizers = rlim_t{16} << 20;
  exit_when_out_of_memory({.bytes = std::uint64_t{5} << 20, .source = "a test"});
  const rlimit nothing{};
  ::setrlimit(RLIMIT_CORE, &nothing);
  if (!has_address_space) {
    rlim_t pages = 0;
    std::ifstream("/proc/self/statm") >> pages;
    const rlim_t bytes = pages * static_cast<rlim_t>(::sysconf(_SC_PAGESIZE)) + kRoomForSanitizers;
    const rlimit little{.rlim_cur = bytes, .rlim_max = bytes};
    ::setrlimit(RLIMIT_AS, &little);
  }
  ASSERT_EQ(::raise(signal), 0);
}

TEST(OutOfMemory, IsReportedForACrashWithoutAddressSpace) {
  const ::testing::ExitedWithCode out_of_memory(static_cast<int>(ExitCode::out_of_memory));
  EXPECT_EXIT(crash(SIGSEGV, false), out_of_memory, "out of memory.*5 MiB available .a test.");
  EXPECT_EXIT(crash(SIGABRT, false), out_of_memory, "out of memory");
}

TEST(OutOfMemory, IsNotReportedForOtherCrashes) {
  EXPECT_EXIT(crash(SIGABRT, true), ::testing::KilledBySignal(SIGABRT), "");
}

}  // namespace
}  // namespace ostraka::server
