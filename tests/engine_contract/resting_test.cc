// The level 0 files left by a write load are compacted once the engine is idle, and not earlier.
#include "base/prng.h"
#include "engine_rig.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "rocks_disk.h"
#include "step_executor.h"
#include "watched_env.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::engine_test {
namespace {

constexpr int kFlushes = 5;

class RestingTest : public testing::Test {
 protected:
  // Flushes `bytes` of the same keys, so that each file adds to read amplification.
  void load(std::size_t bytes) {
    const auto batch = engine_->new_batch();
    for (int key = 0; key < 8; ++key) {
      batch->put(port::Family::data, std::to_string(key), std::string(bytes / 8, 'v'));
    }
    ASSERT_TRUE(engine_->write(*batch).has_value());
    bool flushed = false;
    engine_->flush([&flushed](const base::Status& status) { flushed = status.has_value(); });
    executor_.run();
    ASSERT_TRUE(flushed);
    env_.settle();
  }
  // The table count after all due compactions have finished.
  std::size_t tables() {
    env_.settle();
    std::vector<std::string> names;
    EXPECT_TRUE(env_.GetChildren("/data/" + options_.folder, &names).ok());
    return static_cast<std::size_t>(std::ranges::count_if(
        names, [](const std::string& name) { return name.ends_with(".sst"); }));
  }

  CrashDisk disk_;
  WatchedEnv env_{make_rocks_env(disk_)};
  engine_rocksdb::Options options_;
  StepExecutor executor_;
  std::unique_ptr<port::Engine> engine_ = open_rocks(env_, executor_, options_);
};

TEST_F(RestingTest, FilesOfALoadAreMergedWhenItHasGone) {
  constexpr std::size_t kMuch = std::size_t{1} << 20;
  for (int i = 0; i < kFlushes; ++i) {
    load(kMuch);
    executor_.advance(options_.idle_interval);
  }
  EXPECT_EQ(tables(), kFlushes);
  executor_.advance(options_.idle_interval);
  EXPECT_EQ(tables(), 1U);
  std::string value;
  EXPECT_TRUE(engine_->get(port::Family::data, "7", value, nullptr).value_or(false));

  // The next load waits for eight files again.
  for (int i = 0; i < kFlushes; ++i) {
    load(kMuch);
    executor_.advance(options_.idle_interval);
  }
  EXPECT_EQ(tables(), 1U + kFlushes);
}

// A flush of large values leaves a table of a few kilobytes. Compacting such tables would rewrite
// the next level for no gain.
TEST_F(RestingTest, SmallFilesOfALoadWaitForMore) {
  constexpr std::size_t kLarge = std::size_t{1} << 20;  // eight values in blob files
  for (int i = 0; i < engine_rocksdb::kLevel0FilesSmall - 1; ++i) {
    load(kLarge);
    executor_.advance(options_.idle_interval);
  }
  EXPECT_EQ(tables(), engine_rocksdb::kLevel0FilesSmall - 1U);
  executor_.advance(options_.idle_interval);
  EXPECT_EQ(tables(), 1U);
}

TEST_F(RestingTest, ALargeRangeThatWasRemovedIsMergedAwayWithoutAnotherWrite) {
  auto batch = engine_->new_batch();
  for (int key = 0; key < 200; ++key) {
    batch->put(port::Family::history, std::to_string(key), std::string(30'000, 'v'));
  }
  ASSERT_TRUE(engine_->write(*batch).has_value());
  engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
  executor_.run();
  ASSERT_EQ(tables(), 1U);
  batch->clear();
  batch->remove_range(port::Family::history, "0", "a");
  ASSERT_TRUE(engine_->write(*batch).has_value());
  executor_.advance(options_.idle_interval);  // the one with the load
  executor_.advance(options_.idle_interval);
  EXPECT_EQ(tables(), 0U);
}

// Like a node that is drained under load: one compaction for all ranges, not one per range.
TEST_F(RestingTest, UnderLoadRangesThatAreRemovedInARowAreMergedAwayTogether) {
  const auto write = [this](port::Family family, char first, int keys) {
    const auto batch = engine_->new_batch();
    for (int key = 0; key < keys; ++key) {
      batch->put(family, first + std::to_string(key), std::string(30'000, 'v'));
    }
    ASSERT_TRUE(engine_->write(*batch).has_value());
  };
  const auto pass_under_load = [&](int intervals) {
    for (int i = 0; i < intervals; ++i) {
      write(port::Family::expiry, 'x', 20);
      executor_.advance(options_.idle_interval);
    }
  };
  write(port::Family::history, 'a', 200);
  write(port::Family::history, 'b', 200);
  engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
  executor_.run();
  for (const char first : {'a', 'b'}) {
    const auto batch = engine_->new_batch();
    batch->remove_range(port::Family::history, std::string(1, first), first + std::string("z"));
    ASSERT_TRUE(engine_->write(*batch).has_value());
    pass_under_load(3);
    EXPECT_EQ(tables(), 1U);  // compacting them would start with a flush
    EXPECT_GT(engine_->approximate_bytes({port::Family::history, "a", "c"}), 10'000'000U);
  }
  pass_under_load(2);
  EXPECT_EQ(tables(), 1U);
  EXPECT_EQ(engine_->approximate_bytes({port::Family::history, "a", "c"}), 0U);
}

TEST_F(RestingTest, WhatIngestsLeaveStartsNoMerge) {
  const std::vector<port::FamilyRange> ranges = {{port::Family::data, "0", "9"}};
  const auto extra = engine_->new_batch();
  for (int i = 0; i < 4; ++i) {
    load(std::size_t{1} << 10);
    const auto copy = engine_->export_ranges(*engine_->snapshot(), ranges, "copy");
    // When a snapshot ends, RocksDB rewrites the oldest table to drop its sequence numbers.
    env_.settle();
    ASSERT_TRUE(copy.has_value() && engine_->ingest_replacing(ranges, *copy, *extra).has_value());
  }
  load(std::size_t{1} << 10);
  EXPECT_EQ(tables(), 4U * 3U + 1U);
  executor_.advance(options_.idle_interval);  // an idle engine compacts them as usual
  EXPECT_EQ(tables(), 1U);
}

TEST(BackgroundPaceTest, IsAMultipleOfWhatIsWrittenWithinItsBounds) {
  const auto of = [](std::size_t megabytes) {
    return engine_rocksdb::background_rate(megabytes << 20, base::Duration::seconds(2)) >> 20;
  };
  EXPECT_EQ(of(0), 32);
  EXPECT_EQ(of(10), 32);
  EXPECT_EQ(of(100), 300);
  EXPECT_EQ(of(100'000), 4096);
}

}  // namespace
}  // namespace ostraka::engine_test
