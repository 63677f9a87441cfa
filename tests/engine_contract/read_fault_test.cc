// Faults that RocksDB itself mishandles (docs/design/0033): no iteration is silently short, and a
// failed manifest write leaves a database that opens.
#include "engine_rig.h"
#include "platform/engine_rocksdb/integrity/checked_iterator.h"
#include "platform/engine_rocksdb/internal/database.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "rocks_disk.h"
#include "step_executor.h"
#include "storage/kv/types/collection/row_iterator.h"

#include <gtest/gtest.h>
#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::engine_test {
namespace {

// Fails the reads at the start of one file.
class UnreadableStart final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  [[nodiscard]] const char* Name() const override { return "UnreadableStart"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok() && path == unreadable) {
      *file = std::make_unique<File>(std::move(*file));
    }
    return status;
  }

  std::string unreadable;

 private:
  struct File final : rocksdb::FSRandomAccessFileOwnerWrapper {
    using FSRandomAccessFileOwnerWrapper::FSRandomAccessFileOwnerWrapper;
    // NOLINTNEXTLINE(readability-function-size): the parameters are RocksDB's
    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size,
                           const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* debug) const override {
      return offset == 0 ? rocksdb::IOStatus::IOError("injected")
                         : target()->Read(offset, size, options, result, scratch, debug);
    }  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the IOStatus owns its text
  };
};

// Three tables in one level.
class ReadFaultTest : public testing::Test {
 protected:
  static constexpr int kKeysPerTable = 600;

  void SetUp() override {
    const auto database = open_database();
    rocksdb::DB& db = database->db();
    base::Prng prng(1);
    for (const char table : {'a', 'b', 'c'}) {
      for (int i = 0; i < kKeysPerTable; ++i) {
        std::string value(2000, '\0');  // incompressible, and too much for one read at opening
        for (char& byte : value) {
          byte = static_cast<char>(prng.next());
        }
        rocksdb::WriteOptions options;
        options.disableWAL = true;
        ASSERT_TRUE(db.Put(options, table + std::to_string(1000 + i), value).ok());
        last_middle_value_ = table == 'b' ? value : last_middle_value_;
      }
      ASSERT_TRUE(db.Flush({}).ok());
    }
    ASSERT_TRUE(db.CompactRange({}, nullptr, nullptr).ok());
    rocksdb::ColumnFamilyMetaData metadata;
    db.GetColumnFamilyMetaData(&metadata);
    ASSERT_EQ(metadata.levels.back().files.size(), 3U);
    middle_ = "/data/engine" + metadata.levels.back().files[1].name;
  }

  [[nodiscard]] engine_rocksdb::Location location() const {
    return {.env = env_.get(), .root = "/data", .compactions = false, .info_log = nullptr};
  }
  std::shared_ptr<engine_rocksdb::Database> open_database() {
    return engine_rocksdb::Database::open(
               location(), {}, [] {}, std::make_shared<engine_rocksdb::Damage>(), 1)
        .value();
  }
  std::unique_ptr<port::Engine> open_engine() {
    return engine_rocksdb::open_at(location(), executor_, {}).value();
  }
  void damage_first_block() {
    InodePtr inode;
    ASSERT_EQ(disk_.open(middle_, inode), DiskError::none);
    inode->data[100] ^= 1;
  }

  static void expect_every_reader_fails(port::Engine& engine, base::ErrorCode code) {
    for (const bool yields_at_tombstones : {false, true}) {
      const auto it =
          engine.iterate({.lower = {}, .upper = {}, .yields_at_tombstones = yields_at_tombstones});
      int keys = 0;
      for (it->seek_first(); it->valid(); it->next()) {
        ++keys;
      }
      ASSERT_FALSE(it->status().has_value()) << "ended after " << keys << " keys";
      EXPECT_EQ(it->status().error().code, code);
      EXPECT_EQ(keys, kKeysPerTable);
    }
    EXPECT_FALSE(engine.export_ranges(*engine.snapshot(), {{}}, "out").has_value());
    EXPECT_FALSE(engine.verify({}, UINT64_MAX).has_value());
  }

  CrashDisk disk_;
  std::unique_ptr<rocksdb::Env> disk_env_ = make_rocks_env(disk_);
  std::shared_ptr<UnreadableStart> files_ =
      std::make_shared<UnreadableStart>(disk_env_->GetFileSystem());
  std::unique_ptr<rocksdb::Env> env_ = engine_rocksdb::make_environment(files_);
  StepExecutor executor_;
  std::string middle_;
  std::string last_middle_value_;
};

TEST_F(ReadFaultTest, ADamagedFirstBlockFailsEveryReader) {
  damage_first_block();
  const auto engine = open_engine();
  expect_every_reader_fails(*engine, base::ErrorCode::corruption);
  EXPECT_TRUE(engine->stats().damage.contains(middle_)) << engine->stats().damage;
}

TEST_F(ReadFaultTest, ADamagedIndexPartitionFailsEveryReader) {
  InodePtr inode;
  ASSERT_EQ(disk_.open(middle_, inode), DiskError::none);
  // The index follows the data blocks, and begins with a key of the first block.
  const std::size_t index = inode->data.find("b100", inode->data.find(last_middle_value_));
  ASSERT_NE(index, std::string::npos);
  inode->data[index] ^= 1;
  const auto engine = open_engine();
  expect_every_reader_fails(*engine, base::ErrorCode::corruption);
  std::string value;
  EXPECT_FALSE(engine->get(port::Family::data, "b1000", value).has_value());
  EXPECT_TRUE(engine->stats().damage.contains(middle_)) << engine->stats().damage;
}

TEST_F(ReadFaultTest, AnUnreadableFirstBlockFailsEveryReader) {
  files_->unreadable = middle_;
  expect_every_reader_fails(*open_engine(), base::ErrorCode::io_error);
}

// Table boundaries are not sampled backwards, so this depends on observing the error.
TEST_F(ReadFaultTest, ADamagedLastBlockFailsABackwardIteration) {
  InodePtr inode;
  ASSERT_EQ(disk_.open(middle_, inode), DiskError::none);
  const std::size_t last_value = inode->data.find(last_middle_value_);
  ASSERT_NE(last_value, std::string::npos);
  inode->data[last_value] ^= 1;
  const auto engine = open_engine();
  const auto it = engine->iterate({});
  int keys = 0;
  for (it->seek_last(); it->valid(); it->prev()) {
    ++keys;
  }
  EXPECT_LE(keys, kKeysPerTable);
  EXPECT_FALSE(it->status().has_value());
}

// A reader that stops after enough rows never asks for the status.
TEST_F(ReadFaultTest, PendingWritesDoNotContinueAFailedIteration) {
  damage_first_block();
  const auto engine = open_engine();
  const kv::RowRange range{.lower = "a", .upper = "z"};
  const kv::RowWrites pending = {{"d", {.value = "v", .present = true}}};
  std::size_t scans = 0;
  const auto rows =
      kv::scan_layer(pending, range, kv::scan_engine(*engine, port::Family::data, range), scans);
  int keys = 0;
  for (; rows->valid(); rows->step()) {
    ++keys;
  }
  EXPECT_EQ(keys, kKeysPerTable);
  EXPECT_FALSE(rows->status().has_value());
}

// The filter stands in for an unknown bug: RocksDB leaves a table out without any error.
TEST_F(ReadFaultTest, ATableThatIsSkippedWithoutAnErrorIsNoticed) {
  const auto database = open_database();
  rocksdb::ReadOptions options;
  int tables = 0;
  options.table_filter = [&tables](const rocksdb::TableProperties&) { return ++tables != 2; };
  const auto it = engine_rocksdb::checked_iterator(*database, port::Family::data, options);
  int keys = 0;
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    ++keys;
  }
  EXPECT_EQ(keys, kKeysPerTable);
  EXPECT_TRUE(it->status().IsCorruption()) << it->status().ToString();
}

TEST_F(ReadFaultTest, BoundaryKeysThatAreDeletedOrWrittenLaterAreNoDamage) {
  const auto engine = open_engine();
  const auto batch = engine->new_batch();
  batch->remove(port::Family::data, "b1000");
  batch->remove_range(port::Family::data, "c", "d");
  ASSERT_TRUE(engine->write(*batch).has_value());
  auto snapshot = engine->snapshot();
  std::vector<std::unique_ptr<port::EngineIterator>> iterators;
  iterators.push_back(engine->iterate({}));
  iterators.push_back(engine->iterate({}, snapshot.get()));
  snapshot.reset();
  batch->clear();
  batch->put(port::Family::data, "b1000", "again");
  ASSERT_TRUE(engine->write(*batch).has_value());
  for (const auto& it : iterators) {
    int keys = 0;
    for (it->seek_first(); it->valid(); it->next()) {
      ++keys;
    }
    EXPECT_EQ(keys, (2 * kKeysPerTable) - 1);
    EXPECT_TRUE(it->status().has_value());
  }
}

TEST_F(ReadFaultTest, OnlyAManifestThatCurrentDoesNotNameCanBeDeleted) {
  std::string current;
  ASSERT_TRUE(rocksdb::ReadFileToString(env_.get(), "/data/engine/CURRENT", &current).ok());
  current.pop_back();
  EXPECT_FALSE(env_->DeleteFile("/data/engine/" + current).ok());
  ASSERT_TRUE(rocksdb::WriteStringToFile(env_.get(), "", "/data/engine/MANIFEST-000001").ok());
  EXPECT_TRUE(env_->DeleteFile("/data/engine/MANIFEST-000001").ok());
  std::string value;
  EXPECT_TRUE(open_engine()->get(port::Family::data, "b1000", value).value_or(false));
}

TEST_F(ReadFaultTest, AReplacementRemovesTheOldDatabaseWithItsManifest) {
  const auto engine = open_engine();
  base::Status replaced = base::fail(base::ErrorCode::io_error, "no answer");
  engine->replace_all({}, {}, [&](const base::Status& status) { replaced = status; });
  executor_.run();
  EXPECT_TRUE(replaced.has_value());
  EXPECT_TRUE(disk_.list("/data/engine.old").empty());
}

}  // namespace
}  // namespace ostraka::engine_test
