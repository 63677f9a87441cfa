// The space of overwritten large values is reclaimed, even if their blob file also holds live
// values.
#include "engine_rig.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "rocks_disk.h"
#include "step_executor.h"
#include "watched_env.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::engine_test {
namespace {

constexpr std::size_t kValueBytes = std::size_t{64} << 10;

std::string value_of(int round) { return std::to_string(round) + std::string(kValueBytes, 'v'); }

class BlobGarbageTest : public testing::Test {
 protected:
  BlobGarbageTest() {
    options_.write_buffer_bytes = std::uint64_t{2} << 20;
    engine_ = open_rocks(env_, executor_, options_);
  }

  // 14 values that the next round overwrites, and two that stay.
  void load(int round) {
    const auto batch = engine_->new_batch();
    for (int key = 0; key < 14; ++key) {
      batch->put(port::Family::data, "hot" + std::to_string(key), value_of(round));
    }
    for (const char* name : {"a", "b"}) {
      batch->put(port::Family::data, name + std::to_string(round), value_of(round));
    }
    ASSERT_TRUE(engine_->write(*batch).has_value());
    bool flushed = false;
    engine_->flush([&flushed](const base::Status& status) { flushed = status.has_value(); });
    executor_.run();
    ASSERT_TRUE(flushed);
    env_.settle();
  }
  // The total size and number of the files of a kind, once compaction is idle.
  std::pair<std::uint64_t, int> files(const std::string& kind) {
    env_.settle();
    std::vector<rocksdb::Env::FileAttributes> all;
    EXPECT_TRUE(env_.GetChildrenFileAttributes("/data/" + options_.folder, &all).ok());
    std::pair<std::uint64_t, int> sum;
    for (const rocksdb::Env::FileAttributes& file : all) {
      if (file.name.ends_with(kind)) {
        sum.first += file.size_bytes;
        ++sum.second;
      }
    }
    return sum;
  }

  CrashDisk disk_;
  WatchedEnv env_{make_rocks_env(disk_)};
  engine_rocksdb::Options options_;
  StepExecutor executor_;
  std::unique_ptr<port::Engine> engine_;
};

TEST_F(BlobGarbageTest, OldVersionsLieBesideTheTablesToo) {
  const auto batch = engine_->new_batch();
  batch->put(port::Family::history, "former", value_of(0));
  ASSERT_TRUE(engine_->write(*batch).has_value());
  engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
  executor_.run();
  EXPECT_GE(files(".blob").first, kValueBytes);
}

class RangeSizeTest : public BlobGarbageTest {
 protected:
  // Writes 40 keys with this prefix, or deletes them.
  void flush_keys(const std::string& prefix, std::size_t value_bytes) {
    const auto batch = engine_->new_batch();
    for (int i = 0; i < 40; ++i) {
      const std::string key = prefix + std::to_string(i);
      if (value_bytes == 0) {
        batch->remove(port::Family::data, key);
        // RocksDB compacts a table by itself if most of its entries are deletes.
        batch->put(port::Family::data, "y" + key, "v");
        batch->put(port::Family::data, "z" + key, "v");
      } else {
        batch->put(port::Family::data, key, std::string(value_bytes, 'v'));
      }
    }
    ASSERT_TRUE(engine_->write(*batch).has_value());
    engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
    settle();
  }
  void settle() {
    executor_.run();
    env_.settle();
  }
  static port::FamilyRange range_of(const std::string& prefix) {
    return {.family = port::Family::data, .lower = prefix, .upper = prefix + "~"};
  }
  std::uint64_t size_of(const std::string& prefix) {
    static_cast<void>(engine_->approximate_bytes(range_of(prefix)));  // notices new tables
    settle();
    return engine_->approximate_bytes(range_of(prefix));
  }
};

TEST_F(RangeSizeTest, LargeValuesCountOnlyInTheirOwnRange) {
  flush_keys("keyspace:a", 1000);
  flush_keys("keyspace:b", kValueBytes);
  for (const bool is_reopened : {false, true}) {
    if (is_reopened) {
      engine_.reset();
      engine_ = open_rocks(env_, executor_, options_);
    }
    EXPECT_LT(size_of("keyspace:a"), kValueBytes);
    EXPECT_EQ(size_of("keyspace:b") / kValueBytes, 40U);
  }
}

TEST_F(RangeSizeTest, FallsAfterDeletesWithoutFurtherWrites) {
  flush_keys("a", kValueBytes);
  flush_keys("a", kValueBytes);
  for (int i = 0; i < 3; ++i) {  // an idle engine compacts level 0
    executor_.advance(options_.idle_interval);
    settle();
  }
  ASSERT_EQ(size_of("a") / kValueBytes, 40U);
  flush_keys("a", 0);
  ASSERT_GE(size_of("a"), 40 * kValueBytes);
  engine_->reclaim(range_of("a"));
  settle();
  EXPECT_LT(size_of("a"), kValueBytes);
}

TEST_F(BlobGarbageTest, TakesNoMoreThanAboutTheData) {
  constexpr int kRounds = 80;
  for (int round = 0; round < kRounds; ++round) {
    load(round);
    executor_.advance(options_.idle_interval);
    ASSERT_LE(files(".sst").second, engine_rocksdb::kLevel0FilesSmall) << "round " << round;
  }
  // Written: 80 MiB. Live: 11 MiB. Tolerated garbage: 16 MiB, plus writes since the last
  // compaction.
  EXPECT_GT(files(".blob").first, std::uint64_t{11} << 20);
  EXPECT_LT(files(".blob").first, std::uint64_t{56} << 20);
  EXPECT_GE(engine_->stats().disk_bytes, std::uint64_t{11} << 20);
  std::string value;
  for (int round = 0; round < kRounds; ++round) {
    ASSERT_TRUE(engine_->get(port::Family::data, "a" + std::to_string(round), value, nullptr)
                    .value_or(false));
    ASSERT_EQ(value, value_of(round));
  }
}

}  // namespace
}  // namespace ostraka::engine_test
