// Corrupt files: what keeps working, what is reported, and how the engine is repaired.
#include "background_work.h"
#include "engine_rig.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "rocks_disk.h"
#include "step_executor.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace ostraka::engine_test {
namespace {

using port::Family;

std::vector<port::FamilyRange> everything() {
  std::vector<port::FamilyRange> ranges;
  ranges.reserve(kFamilies.size());
  for (const Family family : kFamilies) {
    ranges.push_back({.family = family, .lower = {}, .upper = {}});
  }
  return ranges;
}

class DamageTest : public testing::Test {
 protected:
  void write(const std::string& key, const std::string& value) {
    const auto batch = engine_->new_batch();
    batch->put(Family::data, key, value);
    const base::Status written = engine_->write(*batch);
    ASSERT_TRUE(written.has_value()) << written.error().to_string();
  }
  void flush() {
    base::Status outcome = base::fail(base::ErrorCode::io_error, "no answer");
    engine_->flush([&](const base::Status& status) { outcome = status; });
    executor_.run();
    ASSERT_TRUE(outcome.has_value()) << outcome.error().to_string();
  }
  // Flips a bit in the data of every table file or blob file.
  void damage(const std::string& kind) {
    const std::string folder = "/data/" + options_.folder + "/";
    int damaged = 0;
    for (const std::string& name : disk_.list(folder)) {
      InodePtr inode;
      if (name.ends_with(kind) && disk_.open(folder + name, inode) == DiskError::none) {
        inode->data[100] = static_cast<char>(inode->data[100] ^ 0x10);
        ++damaged;
      }
    }
    ASSERT_GT(damaged, 0);
  }
  // Needed because data that was read is cached.
  void reopen() {
    engine_.reset();
    engine_ = open_rocks(*env_, executor_, options_);
    ASSERT_NE(engine_, nullptr);
  }

  CrashDisk disk_;
  std::unique_ptr<rocksdb::Env> env_ = make_rocks_env(disk_);
  engine_rocksdb::Options options_;
  StepExecutor executor_;
  std::unique_ptr<port::Engine> engine_ = open_rocks(*env_, executor_, options_);
};

// If every open hit the corruption again, the engine would reopen forever and accept no writes.
TEST_F(DamageTest, MetByAMergeEndsNothingButMerging) {
  for (int i = 0; i < 3; ++i) {
    write("k1", std::string(1000, 'v'));
    write("k2", std::string(1000, 'v'));  // tables that do not overlap are not read
    flush();
  }
  damage(".sst");
  reopen();
  executor_.advance(options_.idle_interval);
  write("after", "1");
  executor_.advance(options_.idle_interval);  // an idle engine compacts at two files
  ASSERT_TRUE(await_background_work([&] {
    executor_.run();
    return !engine_->stats().damage.empty();
  }));
  executor_.advance(options_.recovery_interval);
  EXPECT_TRUE(engine_->stats().damage.contains(".sst")) << engine_->stats().damage;
  EXPECT_EQ(engine_->epoch(), 1U);
  EXPECT_FALSE(engine_->stats().write_stalled);
  write("more", "1");
  flush();
  std::string value;
  EXPECT_TRUE(engine_->get(Family::data, "after", value).value_or(false));
  const auto lost = engine_->get(Family::data, "k1", value);
  ASSERT_FALSE(lost.has_value());
  EXPECT_EQ(lost.error().code, base::ErrorCode::corruption);
}

// RocksDB cannot open with a table whose footer is corrupt, but the other tables' data is needed.
TEST_F(DamageTest, ATableThatCannotBeOpenedIsReported) {
  write("k", "v");
  flush();  // makes its table the first; the order within one flush depends on the version
  const auto batch = engine_->new_batch();
  batch->put(Family::meta, "members", "n1");
  ASSERT_TRUE(engine_->write(*batch).has_value());
  flush();
  const std::string folder = "/data/" + options_.folder + "/";
  const std::vector<std::string> names = disk_.list(folder);
  const auto first =
      std::ranges::find_if(names, [](const std::string& name) { return name.ends_with(".sst"); });
  ASSERT_NE(first, names.end());
  InodePtr inode;
  ASSERT_EQ(disk_.open(folder + *first, inode), DiskError::none);
  inode->data.back() = static_cast<char>(inode->data.back() ^ 0x10);
  reopen();
  EXPECT_TRUE(engine_->stats().damage.contains(*first)) << engine_->stats().damage;
  std::string value;
  const auto lost = engine_->get(Family::data, "k", value);
  ASSERT_FALSE(lost.has_value());
  EXPECT_EQ(lost.error().code, base::ErrorCode::corruption);
  EXPECT_TRUE(engine_->get(Family::meta, "members", value).value_or(false));
}

TEST_F(DamageTest, IsFoundByVerifyingAndEndsWithAReplacement) {
  for (int i = 0; i < 100; ++i) {
    write("k" + std::to_string(i), std::string(1000, 'v'));
  }
  const auto exported = engine_->export_ranges(*engine_->snapshot(), everything(), "data/tables");
  ASSERT_TRUE(exported.has_value()) << exported.error().to_string();
  flush();
  damage(".sst");
  reopen();
  const auto verified = engine_->verify({}, UINT64_MAX);
  ASSERT_FALSE(verified.has_value());
  EXPECT_EQ(verified.error().code, base::ErrorCode::corruption);
  EXPECT_TRUE(engine_->stats().damage.contains(".sst")) << engine_->stats().damage;

  base::Status replaced = base::fail(base::ErrorCode::io_error, "no answer");
  engine_->replace_all(everything(), *exported,
                       [&](const base::Status& status) { replaced = status; });
  // Checkpoints are still requested, and fail with the reason.
  while (!replaced.has_value() && executor_.step()) {
    engine_->flush([](const base::Status& status) {
      EXPECT_TRUE(status.has_value() || !status.error().to_string().empty());
    });
  }
  executor_.run();
  ASSERT_TRUE(replaced.has_value()) << replaced.error().to_string();
  EXPECT_EQ(engine_->epoch(), 2U);
  EXPECT_EQ(engine_->stats().damage, "");
  const auto whole = engine_->verify({}, UINT64_MAX);
  ASSERT_TRUE(whole.has_value()) << whole.error().to_string();
  EXPECT_GT(whole->bytes, 100'000U);
  reopen();
  std::string value;
  EXPECT_TRUE(engine_->get(Family::data, "k7", value).value_or(false));
}

}  // namespace
}  // namespace ostraka::engine_test
