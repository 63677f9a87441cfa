// Tests the write-ahead log on encrypted files: recovery must still tell a torn tail from damage.
#include "base/prng.h"
#include "platform/encryption/test_keys.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "storage/wal/data_directory.h"
#include "storage/wal/wal.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::encryption {
namespace {

constexpr model::ShardId kLogShard{1};

std::string payload_of(std::uint64_t index) {
  return "secret " + std::to_string(index) + std::string(index * 37 % 1500, '.');
}

// One shard that appends entries and keeps only the last few, so that segments are recycled.
class EncryptedLog final : public port::DurableListener {
 public:
  void on_durable(std::uint64_t cookie) override { durable_ = std::max(durable_, cookie); }
  void on_space(bool /*full*/) override {}

  // Recovers the log, and checks that it has every durable entry.
  base::Status start() {
    OSTRAKA_ASSIGN(directory, open_with(disk, "ab"));
    executor_ = std::make_unique<sim_ports::SimExecutor>(scheduler_, clock_, ++starts_);
    wal::Options options;
    options.identity = 1;
    options.segment_bytes = 16U << 10;
    options.initial_segment_bytes = 4U << 10;
    OSTRAKA_ASSIGN(
        log_, wal::Wal::open(*directory.files, *executor_, options, [](const base::Error&) {}));
    log_->attach(kLogShard, *this);
    OSTRAKA_ASSIGN(const port::RecoveredLog found, log_->take_recovered(kLogShard));
    last_ = found.start.value();
    for (const port::LogEntry& entry : found.entries) {
      EXPECT_EQ(entry.payload.view(), payload_of(++last_));
    }
    EXPECT_GE(last_, durable_);
    durable_ = last_;
    return {};
  }

  void append(int count) {
    for (int i = 0; i < count && !disk.is_dead(); ++i) {
      port::LogWrite write;
      port::LogEntry& entry = write.entries.emplace_back();
      entry.payload = base::Buffer::take(payload_of(++last_));
      entry.meta.index = model::LogIndex{last_};
      entry.meta.term = model::Term{1};
      entry.meta.payload_bytes = static_cast<std::uint32_t>(entry.payload.size());
      log_->append(kLogShard, last_, std::move(write));
      scheduler_.run_until(scheduler_.now() + base::Duration::milliseconds(20));
      if (durable_ > 5) {
        log_->compact(kLogShard, model::LogIndex{durable_ - 5}, model::Term{1});
      }
    }
  }

  void stop() {
    log_.reset();
    executor_.reset();
    directory = {};
  }
  [[nodiscard]] std::uint64_t durable() const { return durable_; }

  sim_ports::SimDisk disk;
  Directory directory = {};

 private:
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  std::unique_ptr<sim_ports::SimExecutor> executor_;
  std::unique_ptr<wal::Wal> log_;
  std::uint64_t starts_ = 0;
  std::uint64_t last_ = 0;
  std::uint64_t durable_ = 0;
};

TEST(LogOnEncryptedFiles, PowerCutsLoseNoDurableEntryAndAreNeverTakenForDamage) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    base::Prng prng(seed);
    EncryptedLog log;
    for (int cut = 0; cut < 20; ++cut) {
      // The early cuts hit recovery, which rewrites the last batch.
      log.disk.crash_at_event(log.disk.events() + prng.below(cut % 2 == 0 ? 12 : 150));
      const base::Status started = log.start();
      ASSERT_TRUE(started.has_value() || log.disk.is_dead()) << started.error().to_string();
      log.append(started.has_value() ? 200 : 0);
      log.stop();
      log.disk.crash_power(prng);
    }
    EXPECT_GT(log.durable(), 20U);
    for (const auto& [path, bytes] : stored_files(log.disk)) {
      EXPECT_FALSE(bytes.contains("secret")) << path;
    }
  }
}

TEST(LogOnEncryptedFiles, DamageToAHeaderOrADurableBatchIsCorruption) {
  for (const std::uint64_t offset : {0U, 18U, 40U, 63U, 4096U, 4096U + 130, 4096U + 512 + 130}) {
    EncryptedLog log;
    ASSERT_TRUE(log.start().has_value());
    log.append(4);
    log.stop();
    log.disk.crash_process();
    const auto files = stored_files(log.disk);
    const auto first =
        std::ranges::find_if(files, [](const auto& file) { return file.first.ends_with(".seg"); });
    ASSERT_TRUE(log.disk.rot(first->first, offset));
    const base::Status started = log.start();
    ASSERT_FALSE(started.has_value()) << offset;
    EXPECT_EQ(started.error().code, base::ErrorCode::corruption);
    EXPECT_TRUE(started.error().context.contains(first->first)) << started.error().context;
  }
}

TEST(LogOnEncryptedFiles, SegmentsOfAnOldDataKeyAreNotRecycled) {
  EncryptedLog log;
  ASSERT_TRUE(log.start().has_value());
  log.append(100);
  ASSERT_EQ(log.directory.keyring->rotate(*log.directory.files, keys_named("ba")), true);
  log.append(200);
  log.stop();
  log.disk.crash_process();
  ASSERT_TRUE(log.start().has_value());
  ASSERT_EQ(log.directory.usage.size(), 1U);
  EXPECT_TRUE(log.directory.usage.contains(log.directory.keyring->data_key()));
}

TEST(LogOnEncryptedFiles, TheIdentityRecordsWhetherTheDirectoryIsEncrypted) {
  const wal::Identity identity{.cluster = model::ClusterId{7},
                               .node = model::NodeId{3},
                               .incarnation = model::Incarnation{9},
                               .engine = wal::kRaft,
                               .bootstrap_version = {}};
  sim_ports::SimDisk disk;
  {
    const Directory directory = open_with(disk, "a").value();
    ASSERT_TRUE(wal::initialise_data_directory(*directory.files, identity).has_value());
    EXPECT_EQ(wal::open_data_directory(*directory.files).value(), identity);
  }
  EXPECT_EQ(disk.contents("IDENTITY").value()[8], 3);  // older releases know formats 1 and 2
  disk.crash_process();
  EXPECT_EQ(wal::open_data_directory(*disk.open_process()).error().code,
            base::ErrorCode::unauthenticated);

  sim_ports::SimDisk plaintext;
  ASSERT_TRUE(wal::initialise_data_directory(*plaintext.open_process(), identity).has_value());
  plaintext.set_contents("KEYRING", disk.contents("KEYRING").value());
  EXPECT_EQ(wal::open_data_directory(*open_with(plaintext, "a").value().files).error().code,
            base::ErrorCode::unauthenticated);
}

}  // namespace
}  // namespace ostraka::encryption
