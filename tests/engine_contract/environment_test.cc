// Large values bypass the page cache and can be read back.
#include "platform/engine_rocksdb/internal/environment.h"

#include "base/prng.h"
#include "engine_rig.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::engine_test {
namespace {

TEST(EnvironmentTest, OnlyLargeValuesBypassThePageCache) {
  std::string folder = testing::TempDir() + "environment_XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  const std::string plain = folder + "/plain";
  const int direct = ::open(plain.c_str(), O_CREAT | O_WRONLY | O_DIRECT | O_CLOEXEC, 0600);
  const bool possible = direct >= 0;  // some file systems refuse
  if (possible) {
    ::close(direct);
  }
  const auto goes_directly = [&](const std::string& name) {
    std::unique_ptr<rocksdb::FSWritableFile> file;
    EXPECT_TRUE(engine_rocksdb::environment()
                    .GetFileSystem()
                    ->NewWritableFile(folder + "/" + name, {}, &file, nullptr)
                    .ok());
    return file->use_direct_io();
  };
  EXPECT_EQ(goes_directly("7.blob"), possible);
  EXPECT_FALSE(goes_directly("8.sst"));
  std::filesystem::remove_all(folder);
}

// While space is short, every flush starts a compaction, which multiplies the disk writes.
TEST(EnvironmentTest, ManyFreeGigabytesAreNotShortOnAnyDisk) {
  constexpr std::uint64_t kGiB = std::uint64_t{1} << 30;
  using engine_rocksdb::DiskSpace;
  EXPECT_FALSE((DiskSpace{.free = 60 * kGiB, .total = 1000 * kGiB}.is_short()));
  EXPECT_TRUE((DiskSpace{.free = 3 * kGiB, .total = 1000 * kGiB}.is_short()));
  EXPECT_FALSE((DiskSpace{.free = 3 * kGiB, .total = 10 * kGiB}.is_short()));
  EXPECT_TRUE((DiskSpace{.free = 2 * kGiB, .total = 10 * kGiB}.is_short()));
}

// RocksDB 7.8.3 aborts if the disk fills up between the creation of an empty table and its write.
TEST(EnvironmentTest, TheOutputOfACompactionHasSpaceForAnEmptyTable) {
  std::string folder = testing::TempDir() + "environment_XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  const int probe = ::open((folder + "/probe").c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
  const bool can_reserve = ::fallocate(probe, FALLOC_FL_KEEP_SIZE, 0, 1) == 0;
  ::close(probe);

  const std::string path = folder + "/9.sst";
  const std::atomic<std::uint64_t> left_to_others = 0;
  std::unique_ptr<rocksdb::FSWritableFile> file;
  engine_rocksdb::set_compaction_thread(&left_to_others);
  EXPECT_TRUE(engine_rocksdb::environment()
                  .GetFileSystem()
                  ->NewWritableFile(path, {}, &file, nullptr)
                  .ok());
  engine_rocksdb::set_compaction_thread(nullptr);

  struct stat info{};
  EXPECT_EQ(::stat(path.c_str(), &info), 0);
  EXPECT_EQ(info.st_size, 0);
  EXPECT_EQ(info.st_blocks * 512 >= 4096, can_reserve);
  std::filesystem::remove_all(folder);
}

TEST(EnvironmentTest, LargeValuesOfAnySizeComeBack) {
  const auto rig = make_rig(EngineKind::rocksdb_files);
  ASSERT_TRUE(rig->open().has_value());
  const std::vector<std::size_t> sizes = {65'536, 65'537, 1'048'576, 3'000'001};
  const auto value = [](std::size_t size) { return std::string(size, static_cast<char>(size)); };
  const auto batch = rig->engine().new_batch();
  for (const std::size_t size : sizes) {
    batch->put(port::Family::data, std::to_string(size), value(size));
  }
  ASSERT_TRUE(rig->engine().write(*batch).has_value());
  ASSERT_TRUE(rig->flush().has_value());
  base::Prng prng(1);
  ASSERT_TRUE(rig->crash(prng).has_value());
  for (const std::size_t size : sizes) {
    std::string found;
    ASSERT_TRUE(rig->engine()
                    .get(port::Family::data, std::to_string(size), found, nullptr)
                    .value_or(false));
    EXPECT_TRUE(found == value(size)) << size;
  }
}

}  // namespace
}  // namespace ostraka::engine_test
