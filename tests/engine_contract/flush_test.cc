// A flush completes once all earlier writes are in tables, regardless of later writes.
#include "engine_rig.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "rocks_disk.h"
#include "step_executor.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

namespace ostraka::engine_test {
namespace {

// The first table waits until `first_may` is set, each later one until `later_may` is.
class Gate final : public rocksdb::FileSystemWrapper {
 public:
  explicit Gate(const std::shared_ptr<rocksdb::FileSystem>& files) : FileSystemWrapper(files) {}
  [[nodiscard]] const char* Name() const override { return "Gate"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (path.ends_with(".sst")) {
      if (std::exchange(first_, false)) {
        begun.set_value();
        first_may.get_future().wait();
      } else if (later_.wait_for(std::chrono::seconds(10)) != std::future_status::ready) {
        return rocksdb::IOStatus::IOError("nobody opened the gate");
      }
    }
    return target()->NewWritableFile(path, options, file, debug);
  }

  std::promise<void> begun;
  std::promise<void> first_may;
  std::promise<void> later_may;

 private:
  bool first_ = true;  // used only by the flush thread
  std::shared_future<void> later_ = later_may.get_future().share();
};

class FlushTest : public testing::Test {
 protected:
  FlushTest() {
    options_.write_buffer_bytes = std::uint64_t{1} << 20;
    engine_ = open_rocks(*env_, executor_, options_);
  }
  // Writes a quarter of a memtable.
  bool write(const std::string& key) {
    const auto batch = engine_->new_batch();
    batch->put(port::Family::data, key, std::string(options_.write_buffer_bytes / 4, 'v'));
    return engine_->write(*batch).has_value();
  }

  CrashDisk disk_;
  std::unique_ptr<rocksdb::Env> disk_env_ = make_rocks_env(disk_);
  std::shared_ptr<Gate> gate_ = std::make_shared<Gate>(disk_env_->GetFileSystem());
  std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(gate_);
  StepExecutor executor_;
  engine_rocksdb::Options options_;
  std::unique_ptr<port::Engine> engine_;
};

TEST_F(FlushTest, DoesNotWaitForWhatIsWrittenMeanwhile) {
  ASSERT_TRUE(write("before"));
  base::Status flushed = base::fail(base::ErrorCode::io_error, "no answer");
  engine_->flush([&](const base::Status& status) {
    flushed = status;
    gate_->later_may.set_value();
  });
  std::thread pool([&] { executor_.run(); });
  gate_->begun.get_future().wait();
  // Fills a memtable, which then waits for the flush thread.
  for (int i = 0; i < 6; ++i) {
    EXPECT_TRUE(write("meanwhile" + std::to_string(i)));
  }
  gate_->first_may.set_value();
  pool.join();
  EXPECT_TRUE(flushed.has_value()) << flushed.error().to_string();
}

// Stalled writers wait for the flush. Paced by the incoming write rate, which is then zero, the
// flush would take seconds.
TEST_F(FlushTest, IsAsFastAsTheDiskWhenWritesAreHeldBack) {
  const auto& engine = static_cast<engine_rocksdb::RocksEngine&>(*engine_);
  EXPECT_EQ(engine.pace(), engine_rocksdb::kBackgroundRateMin);
  for (int i = 0; i < 20 && !engine_->stats().write_stalled; ++i) {
    EXPECT_TRUE(write(std::to_string(i)));
  }
  EXPECT_EQ(engine.pace(), engine_rocksdb::kBackgroundRateMax);
  executor_.advance(options_.idle_interval);
  EXPECT_EQ(engine.pace(), engine_rocksdb::kBackgroundRateMax);
  gate_->first_may.set_value();
  gate_->later_may.set_value();
}

}  // namespace
}  // namespace ostraka::engine_test
