// As compactions fall behind, they get more CPU time and writes are slowed down before they stall.
#include "platform/engine_rocksdb/compaction/compaction_debt.h"

#include "engine_rig.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "rocks_disk.h"
#include "step_executor.h"
#include "watched_env.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>

namespace ostraka::engine_test {
namespace {

using engine_rocksdb::kLevel0FilesSlowdown;
using engine_rocksdb::kLevel0FilesStop;

class CompactionDebtTest : public testing::Test {
 protected:
  // Occupies the only compaction thread.
  CompactionDebtTest() {
    env_.Schedule([](void* held) { static_cast<std::atomic<bool>*>(held)->wait(true); }, &is_held_,
                  rocksdb::Env::LOW, nullptr, nullptr);
  }
  ~CompactionDebtTest() override { let_compact(); }

  void let_compact() {
    is_held_.store(false);
    is_held_.notify_all();
    env_.settle();
  }
  void add_level0_file(port::Family family) {
    const auto batch = engine_->new_batch();
    batch->put(family, "a", "v");
    batch->put(family, "b", "v");
    ASSERT_TRUE(engine_->write(*batch).has_value());
    engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
    executor_.run();
  }

  std::atomic<bool> is_held_ = true;
  CrashDisk disk_;
  WatchedEnv env_{make_rocks_env(disk_)};
  StepExecutor executor_;
  std::unique_ptr<port::Engine> engine_ = open_rocks(env_, executor_, {});
};

TEST_F(CompactionDebtTest, WritesSlowDownInStepsBeforeTheyStall) {
  for (int files = 0; files < kLevel0FilesSlowdown; ++files) {
    EXPECT_EQ(engine_->stats().write_limit, 0U) << files;
    add_level0_file(port::Family::expiry);
  }
  std::uint64_t before = engine_->stats().write_limit;
  EXPECT_EQ(before, std::uint64_t{256} << 20);
  EXPECT_EQ(static_cast<engine_rocksdb::RocksEngine&>(*engine_).pace(),
            engine_rocksdb::kBackgroundRateMax);
  for (int files = kLevel0FilesSlowdown + 1; files < kLevel0FilesStop; ++files) {
    add_level0_file(port::Family::expiry);
    const port::EngineStats stats = engine_->stats();
    EXPECT_FALSE(stats.write_stalled) << files;
    EXPECT_TRUE(stats.write_limit == before || stats.write_limit == before / 2) << files;
    before = stats.write_limit;
  }
  EXPECT_EQ(before, std::uint64_t{256} << 10);
  let_compact();
  EXPECT_EQ(engine_->stats().write_limit, 0U);
}

// A slower load would not reduce these files.
TEST_F(CompactionDebtTest, FilesThatAreNeverCompactedDoNotSlowDownWrites) {
  engine_.reset();
  engine_ =
      engine_rocksdb::open_at({.env = &env_, .root = "/data", .compactions = false, .info_log = {}},
                              executor_, {})
          .value();
  for (int files = 0; files <= kLevel0FilesSlowdown; ++files) {
    add_level0_file(port::Family::data);
  }
  EXPECT_EQ(engine_->stats().write_limit, 0U);
}

TEST(CompactionPriorityTest, RisesWithTheDebtDuringACompaction) {
  const int usual = ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid()));
  engine_rocksdb::CompactionPriority priority;
  std::thread([&] {
    const auto expect = [usual](int if_regainable) {
      const int above = engine_rocksdb::may_regain_priority() ? if_regainable : 5;
      EXPECT_EQ(::getpriority(PRIO_PROCESS, static_cast<id_t>(::gettid())),
                std::min(usual + above, 19));
    };
    priority.begin_compaction();
    expect(10);
    priority.set_level0_files(engine_rocksdb::kLevel0Files + 4);
    expect(6);
    priority.set_level0_files(kLevel0FilesSlowdown);
    expect(0);
    priority.end_compaction();
    priority.set_level0_files(0);
    expect(0);
  }).join();
}

}  // namespace
}  // namespace ostraka::engine_test
