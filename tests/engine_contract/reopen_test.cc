// State and errors that carry over, or must not, when the engine reopens its RocksDB database.
#include "background_work.h"
#include "engine_rig.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "rocks_disk.h"
#include "step_executor.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdarg>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace ostraka::engine_test {
namespace {

// New tables wait, fail, or are written.
class Switch final : public rocksdb::FileSystemWrapper {
 public:
  enum class Tables : std::uint8_t { written, held, refused, without_room };

  explicit Switch(const std::shared_ptr<rocksdb::FileSystem>& files) : FileSystemWrapper(files) {}
  [[nodiscard]] const char* Name() const override { return "Switch"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (path.ends_with(".sst")) {
      tables.wait(Tables::held);
      if (tables.load() == Tables::refused) {
        return rocksdb::IOStatus::IOError("refused");
      }
      if (tables.load() == Tables::without_room) {
        return rocksdb::IOStatus::NoSpace("refused");
      }
    }
    return target()->NewWritableFile(path, options, file, debug);
  }

  // RocksDB renames an obsolete table to *.trash, and a thread of its own deletes it later.
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (path.ends_with(".trash")) {
      holds_trash.wait(true);
    }
    return target()->DeleteFile(path, options, debug);
  }

  std::atomic<Tables> tables = Tables::written;
  std::atomic<bool> holds_trash = false;
};

// DB::Open logs a message shortly before it returns. This logger then blocks until an expected
// background error has been reported.
class SlowOpening final : public rocksdb::Logger {
 public:
  SlowOpening(StepExecutor& executor, const Switch& tables)
      : executor_(executor), switch_(tables) {}
  using Logger::Logv;
  void Logv(const char* format, va_list /*arguments*/) override {
    if (std::string_view(format).contains("DB pointer")) {
      const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(10);
      std::ignore = await_background_work([&] {
        return switch_.tables.load() != Switch::Tables::refused || !executor_.idle() ||
               std::chrono::steady_clock::now() >= end;
      });
    }
  }

 private:
  StepExecutor& executor_;
  const Switch& switch_;
};

class ReopenTest : public testing::Test {
 protected:
  ReopenTest() {
    options_.write_buffer_bytes = std::uint64_t{1} << 20;
    engine_ = open_rocks(*env_, executor_, options_);
  }
  ~ReopenTest() override {
    switch_tables(Switch::Tables::written);
    switch_->holds_trash.store(false);
    switch_->holds_trash.notify_all();
  }

  std::unique_ptr<port::Engine> open(bool merges, std::shared_ptr<rocksdb::Logger> log) {
    engine_.reset();
    return engine_rocksdb::open_at({.env = env_.get(),
                                    .root = "/data",
                                    .compactions = merges,
                                    .info_log = std::move(log),
                                    .measure_space =
                                        [this](const std::string&) {
                                          return engine_rocksdb::DiskSpace{.free = free_percent_,
                                                                           .total = 100};
                                        }},
                                   executor_, options_)
        .value();
  }
  void switch_tables(Switch::Tables tables) {
    switch_->tables.store(tables);
    switch_->tables.notify_all();
  }
  base::Status write(const std::string& key, std::size_t bytes) {
    const auto batch = engine_->new_batch();
    batch->put(port::Family::data, key, std::string(bytes, 'v'));
    return engine_->write(*batch);
  }
  base::Status remove(const std::string& key) {
    const auto batch = engine_->new_batch();
    batch->remove(port::Family::data, key);
    return engine_->write(*batch);
  }
  // Tables that do not overlap would only be moved by a compaction.
  void flush_overlapping_tables(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(write("a", 4096).has_value());
      ASSERT_TRUE(write("b", 4096).has_value());
      ASSERT_TRUE(flush().has_value());
    }
  }
  std::ptrdiff_t files(std::string_view suffix) {
    return std::ranges::count_if(disk_.list("/data/engine"),
                                 [&](const std::string& name) { return name.ends_with(suffix); });
  }
  std::ptrdiff_t tables() { return files(".sst"); }
  // Leaves one table, and makes at least two obsolete.
  void overwrite_and_compact() {
    flush_overlapping_tables(engine_rocksdb::kLevel0FilesIdle);
    executor_.advance(options_.idle_interval);
    ASSERT_TRUE(await_background_work([&] { return tables() == 1; }));
  }
  base::Status flush() {
    base::Status outcome = base::fail(base::ErrorCode::io_error, "no answer");
    engine_->flush([&](base::Status status) { outcome = std::move(status); });
    executor_.run();
    return outcome;
  }

  std::uint64_t free_percent_ = 100;
  CrashDisk disk_;
  std::unique_ptr<rocksdb::Env> disk_env_ = make_rocks_env(disk_);
  StepExecutor executor_;
  std::shared_ptr<Switch> switch_ = std::make_shared<Switch>(disk_env_->GetFileSystem());
  std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(switch_);
  engine_rocksdb::Options options_;
  std::unique_ptr<port::Engine> engine_;
};

// RocksDB reports only changes, and the new database starts without a write stall.
TEST_F(ReopenTest, AStallEndsWithItsDatabase) {
  switch_tables(Switch::Tables::held);
  int written = 0;
  while (written < 40 && write(std::to_string(written), options_.write_buffer_bytes / 4)) {
    ++written;
  }
  ASSERT_LT(written, 40) << "RocksDB did not refuse writes";
  ASSERT_TRUE(engine_->stats().write_stalled);
  switch_tables(Switch::Tables::refused);
  ASSERT_TRUE(await_background_work([&] {
    executor_.run();
    return engine_->epoch() != 1;
  }));
  switch_tables(Switch::Tables::written);
  executor_.advance(options_.recovery_interval);
  ASSERT_EQ(engine_->epoch(), 2U);
  EXPECT_FALSE(engine_->stats().write_stalled);
  EXPECT_TRUE(write("after", 1).has_value());
}

// Compactions start before DB::Open returns.
TEST_F(ReopenTest, AnErrorOfTheOpeningIsHeard) {
  engine_ = open(false, nullptr);
  flush_overlapping_tables(engine_rocksdb::kLevel0Files);
  switch_tables(Switch::Tables::refused);
  engine_ = open(true, std::make_shared<SlowOpening>(executor_, *switch_));
  // The compaction fails at each open, and the engine reopens until it succeeds.
  for (int i = 0; i < 100 && engine_->epoch() < 3; ++i) {
    executor_.step();
  }
  EXPECT_EQ(engine_->epoch(), 3U);
  switch_tables(Switch::Tables::written);
  const std::uint64_t epoch = engine_->epoch();
  for (int i = 0; i < 10 && (engine_->epoch() == epoch || !write("after", 1)); ++i) {
    executor_.advance(options_.recovery_interval);
  }
  EXPECT_TRUE(flush().has_value());
}

// A compaction needs as much space as its inputs. Without that space, the engine must not reopen in
// a loop, which would prevent checkpoints.
TEST_F(ReopenTest, AMergeWithoutRoomWaitsForIt) {
  engine_ = open(false, nullptr);
  flush_overlapping_tables(engine_rocksdb::kLevel0Files);
  const auto before = tables();
  switch_tables(Switch::Tables::without_room);
  engine_ = open(true, nullptr);
  ASSERT_TRUE(await_background_work([&] { return !executor_.idle(); }));
  executor_.run();
  EXPECT_EQ(engine_->epoch(), 1U);
  EXPECT_FALSE(engine_->stats().write_stalled);
  switch_tables(Switch::Tables::written);
  EXPECT_TRUE(write("after", 1).has_value());
  EXPECT_TRUE(flush().has_value());
  EXPECT_EQ(tables(), before + 1);
  executor_.advance(options_.compaction_retry_interval);
  EXPECT_TRUE(await_background_work([&] { return tables() <= 2; }));
}

// The failed compaction did not contain the deletes, so the next compaction may fit.
TEST_F(ReopenTest, DeletesFlushedDuringAFailingCompactionShortenTheWait) {
  engine_ = open(false, nullptr);
  flush_overlapping_tables(engine_rocksdb::kLevel0Files);
  switch_tables(Switch::Tables::without_room);
  engine_ = open(true, nullptr);
  // The failure is queued, but the engine handles it only after the flush has begun.
  ASSERT_TRUE(await_background_work([&] { return !executor_.idle(); }));
  switch_tables(Switch::Tables::written);
  ASSERT_TRUE(remove("a").has_value());
  ASSERT_TRUE(flush().has_value());
  executor_.advance(options_.recovery_interval);
  EXPECT_TRUE(await_background_work([&] { return tables() <= 2; }));
}

// A full disk accepts no writes, so no second table would ever start the compaction.
TEST_F(ReopenTest, OneTableOfDeletesIsCompactedWhileSpaceIsShort) {
  engine_ = open(true, nullptr);
  overwrite_and_compact();
  ASSERT_TRUE(remove("a").has_value());
  ASSERT_TRUE(flush().has_value());
  ASSERT_EQ(tables(), 2);
  free_percent_ = 10;
  executor_.advance(options_.idle_interval);
  EXPECT_TRUE(await_background_work([&] { return tables() == 1; }));
}

// Compactions can make tables obsolete faster than a busy disk deletes them in steps.
TEST_F(ReopenTest, ObsoleteTablesDoNotPileUp) {
  engine_ = open(true, nullptr);
  switch_->holds_trash.store(true);
  for (int i = 0; i < 5; ++i) {
    overwrite_and_compact();
  }
  EXPECT_GE(files(".trash"), 1);
  EXPECT_LE(files(".trash"), 6);  // of 14; at most four tables are live at a time
}

}  // namespace
}  // namespace ostraka::engine_test
