// Memory-only reads and fetches (port/engine_cache.h, port/cold_read.h).
#include "engine_rig.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/engine_rocksdb/fetch/disk_wait.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "port/cold_read.h"
#include "port_disk.h"
#include "rocks_disk.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::engine_test {
namespace {

using Rows = std::vector<std::pair<std::string, std::string>>;

// A page cache that lacks the bytes of one read in `miss_one_in`.
class FickleFiles final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  [[nodiscard]] const char* Name() const override { return "FickleFiles"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) {
      *file = std::make_unique<File>(*this, std::move(*file));
    }
    return status;
  }

  std::uint64_t miss_one_in = 1;
  bool fails = false;
  std::uint64_t asked = 0;  // for cached bytes
  std::uint64_t read_bytes = 0;

 private:
  struct File final : engine_rocksdb::CachedFile {
    File(FickleFiles& owner, std::unique_ptr<rocksdb::FSRandomAccessFile> target)
        : files(owner), file(std::move(target)) {}
    [[nodiscard]] std::optional<std::size_t> read_cached(std::uint64_t offset,
                                                         std::span<char> to) const override {
      if (!engine_rocksdb::DiskWaitScope::current()->asks_page_cache()) {
        return std::nullopt;
      }
      rocksdb::Slice got;
      ++files.asked;
      if (files.prng_.chance(1, files.miss_one_in) ||
          !Read(offset, to.size(), {}, &got, to.data(), nullptr).ok()) {
        return std::nullopt;
      }
      return got.size();
    }
    // NOLINTNEXTLINE(readability-function-size): the parameters are RocksDB's
    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size,
                           const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* debug) const override {
      files.read_bytes += size;
      return files.fails ? rocksdb::IOStatus::IOError("injected")
                         : file->Read(offset, size, options, result, scratch, debug);
    }  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the IOStatus owns its text

    FickleFiles& files;
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  };

  base::Prng prng_{1};
};

// Three overlapping flushes with deletions and large values, in an engine that was just opened.
class CacheTest : public testing::TestWithParam<EngineKind> {
 protected:
  static constexpr std::uint64_t kKeys = 600;

  void SetUp() override {
    open();
    for (std::uint64_t flush = 0; flush < 3; ++flush) {
      const auto batch = engine_->new_batch();
      for (std::uint64_t i = 0; i < kKeys / 2; ++i) {
        write_random(*batch);
      }
      batch->remove_range(port::Family::data, key(100 * flush), key(100 * flush + 10));
      erase_range(model_, key(100 * flush), key(100 * flush + 10));
      ASSERT_TRUE(engine_->write(*batch).has_value());
      engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
      executor_.run();
    }
    open();
  }

  void write_random(port::WriteBatch& batch) {
    const std::string name = key(prng_.below(kKeys));
    if (prng_.chance(1, 5)) {
      batch.remove(port::Family::data, name);
      model_.erase(name);
      return;
    }
    model_[name] = std::to_string(prng_.next()).append(prng_.chance(1, 50) ? 70'000 : 900, 'v');
    batch.put(port::Family::data, name, model_[name]);
  }
  void open(bool is_tiny = false) {
    engine_.reset();
    engine_ = GetParam() == EngineKind::memory ? open_memory(is_tiny) : open_rocksdb(is_tiny);
  }
  std::unique_ptr<port::Engine> open_memory(bool is_tiny) {
    return engine_memory::open(port_files_, executor_,
                               {.cache = {.keys_max = is_tiny ? 4 : 2 * kKeys}})
        .value();
  }
  std::unique_ptr<port::Engine> open_rocksdb(bool is_tiny) {
    return engine_rocksdb::open_at(
               {.env = env_.get(), .root = "/data", .compactions = false, .info_log = nullptr},
               executor_, {.cache_bytes = is_tiny ? 1U : 64U << 20})
        .value();
  }
  static std::string key(std::uint64_t number) { return std::to_string(1000 + number); }

  // Runs `run` until its outcome counts, and returns the number of fetches.
  template <typename Run>
  int until_fetched(Run run) {
    port::ColdRead cold;
    int fetches = 0;
    for (bool called = false; !cold.attempt(*engine_, run, [&] { called = true; }); ++fetches) {
      EXPECT_TRUE(cold.is_waiting() && !called);
      executor_.run();
      EXPECT_TRUE(std::exchange(called, false));
    }
    return fetches;
  }
  // A read either has the right result or reports its miss.
  void get(const std::string& name, const port::EngineSnapshot* snapshot = nullptr) {
    std::string value;
    const base::Result<bool> found = engine_->get(port::Family::data, name, value, snapshot);
    if (!found.has_value()) {
      EXPECT_EQ(found.error().code, base::ErrorCode::not_in_memory);
      return;
    }
    ASSERT_EQ(*found, model_.contains(name)) << name;
    EXPECT_TRUE(!*found || value == model_.at(name)) << name;
  }
  void scan(std::uint64_t first, std::uint64_t end, bool is_forward) {
    scan(key(first), key(end), is_forward);
  }
  void scan(const std::string& first, const std::string& end, bool is_forward) {
    Rows expected(model_.lower_bound(first), model_.lower_bound(end));
    if (!is_forward) {
      std::ranges::reverse(expected);
    }
    Rows rows;
    const auto it = engine_->iterate({.lower = first, .upper = end});
    for (is_forward ? it->seek_first() : it->seek_last(); it->valid();
         is_forward ? it->next() : it->prev()) {
      rows.emplace_back(it->key(), it->value());
    }
    if (const base::Status status = it->status(); !status.has_value()) {
      EXPECT_EQ(status.error().code, base::ErrorCode::not_in_memory);
      expected.resize(rows.size());
    }
    EXPECT_TRUE(rows == expected) << first << ' ' << end;
  }
  [[nodiscard]] std::uint64_t blocking_reads() { return engine_->stats().cache.blocking_reads; }

  CrashDisk disk_;
  PortDisk port_files_{disk_};
  std::unique_ptr<rocksdb::Env> disk_env_ = make_rocks_env(disk_);
  std::shared_ptr<FickleFiles> files_ = std::make_shared<FickleFiles>(disk_env_->GetFileSystem());
  std::unique_ptr<rocksdb::Env> env_ = engine_rocksdb::make_environment(files_);
  StepExecutor executor_;
  std::unique_ptr<port::Engine> engine_;
  base::Prng prng_{1};
  FamilyModel model_;
};

INSTANTIATE_TEST_SUITE_P(Engines, CacheTest,
                         testing::Values(EngineKind::memory, EngineKind::rocksdb_quiet),
                         [](const auto& each) { return name_of(each.param); });

TEST_P(CacheTest, OneFetchServesManyKeys) {
  EXPECT_TRUE(engine_->cache()->may_miss());
  EXPECT_EQ(until_fetched([&] {
              for (std::uint64_t i = 0; i < kKeys; ++i) {
                get(key(i));
              }
            }),
            1);
  EXPECT_EQ(blocking_reads(), 0U);
}

TEST_P(CacheTest, ARangeNeedsFewFetchesInEitherDirection) {
  for (const bool is_forward : {true, false}) {
    open();
    const int fetches = until_fetched([&] { scan(0, kKeys, is_forward); });
    EXPECT_GE(fetches, 2);
    EXPECT_LE(fetches, 8);
    EXPECT_EQ(blocking_reads(), 0U);
  }
}

TEST_P(CacheTest, AFetchReadsTheSnapshotThatMissed) {
  const std::string name = model_.begin()->first;
  const auto snapshot = engine_->snapshot();
  const auto batch = engine_->new_batch();
  batch->put(port::Family::data, name, "newer");
  ASSERT_TRUE(engine_->write(*batch).has_value());
  EXPECT_EQ(until_fetched([&] { get(name, snapshot.get()); }), 1);
  EXPECT_EQ(blocking_reads(), 0U);
}

TEST_P(CacheTest, AWriteDuringAFetchIsSeen) {
  const std::string name = model_.begin()->first;
  port::ColdRead cold;
  ASSERT_FALSE(cold.attempt(*engine_, [&] { get(name); }, [] {}));
  executor_.step();
  executor_.step();  // the old value has been read
  const auto batch = engine_->new_batch();
  batch->put(port::Family::data, name, model_[name] = "newer");
  ASSERT_TRUE(engine_->write(*batch).has_value());
  executor_.run();
  EXPECT_TRUE(cold.attempt(*engine_, [&] { get(name); }, [] {}));
}

TEST_P(CacheTest, DataThatDoesNotFitIsReadByBlocking) {
  open(/*is_tiny=*/true);
  until_fetched([&] { scan(0, 100, true); });
  EXPECT_GT(blocking_reads(), 0U);
}

// Each attempt misses other keys, and an attempt without a miss would take very long to come.
TEST_P(CacheTest, KeysThatKeepBeingEvictedEndTheAttemptsEarly) {
  files_->miss_one_in = 4;
  open(/*is_tiny=*/true);
  if (GetParam() == EngineKind::memory) {
    engine_.reset();
    engine_ = engine_memory::open(port_files_, executor_,
                                  {.cache = {.keys_max = kKeys, .evicts_one_in = 4}})
                  .value();
  }
  const int fetches = until_fetched([&] {
    for (std::uint64_t i = 0; i < 200; ++i) {
      get(key(i));
    }
  });
  EXPECT_LE(fetches, 6);
}

TEST_P(CacheTest, AMissAtAnyStepIsNeitherAResultNorDamage) {
  open(/*is_tiny=*/true);
  scan(0, kKeys, true);  // opens all files
  files_->miss_one_in = 8;
  port::EngineMisses misses;
  const port::EngineCache::Mode memory_only(&misses);
  for (int i = 0; i < 300; ++i) {
    const std::uint64_t first = prng_.below(kKeys);
    get(key(first));
    scan(first, first + prng_.below(20), prng_.chance(1, 2));
  }
  EXPECT_GT(misses.size(), 50U);
  EXPECT_EQ(engine_->stats().damage, "");
}

TEST_P(CacheTest, CancellationAndDestructionMakeNoCallback) {
  const auto never = [] { ADD_FAILURE() << "called back"; };
  for (int steps = 0; steps < 3; ++steps) {
    open();
    port::ColdRead cancelled;
    port::ColdRead orphaned;
    ASSERT_FALSE(cancelled.attempt(*engine_, [&] { get(model_.begin()->first); }, never));
    ASSERT_FALSE(orphaned.attempt(*engine_, [&] { get(model_.rbegin()->first); }, never));
    for (int i = 0; i < steps; ++i) {
      executor_.step();
    }
    cancelled.cancel();
    engine_.reset();
    executor_.run();
  }
}

class RocksCacheTest : public CacheTest {};
INSTANTIATE_TEST_SUITE_P(Rocks, RocksCacheTest, testing::Values(EngineKind::rocksdb_quiet));

TEST_P(RocksCacheTest, AFailedFetchEndsInTheRealError) {
  files_->fails = true;
  base::Result<bool> found;
  std::string value;
  EXPECT_EQ(until_fetched(
                [&] { found = engine_->get(port::Family::data, model_.begin()->first, value); }),
            1);
  ASSERT_FALSE(found.has_value());
  EXPECT_EQ(found.error().code, base::ErrorCode::io_error);
}

TEST_P(RocksCacheTest, BytesInThePageCacheNeedNoFetch) {
  open(/*is_tiny=*/true);
  scan(0, kKeys, true);  // opens all files
  files_->miss_one_in = UINT64_MAX;
  EXPECT_EQ(until_fetched([&] { scan(0, kKeys, true); }), 0);
}

// RocksDB opens only two tables at the start. The newest table is open, and
// has a range tombstone.
TEST_P(RocksCacheTest, AnIteratorSurvivesATableOfLevel0ThatCannotBeOpened) {
  engine_.reset();
  engine_ = engine_rocksdb::open_at(
                {.env = env_.get(), .root = "/data", .compactions = false, .info_log = nullptr},
                executor_, {.open_files_max = 20})
                .value();
  const auto batch = engine_->new_batch();
  batch->remove_range(port::Family::data, key(50), key(60));
  erase_range(model_, key(50), key(60));
  ASSERT_TRUE(engine_->write(*batch).has_value());
  engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
  executor_.run();
  files_->fails = true;
  {
    const auto rows = engine_->iterate({.lower = key(0), .upper = key(kKeys)});
    rows->seek_first();  // RocksDB 9.10 reports the error only now
    EXPECT_FALSE(rows->valid());
    EXPECT_FALSE(rows->status().has_value());
  }
  files_->fails = false;
  EXPECT_GE(until_fetched([&] { scan(0, kKeys, true); }), 1);
}

TEST_P(RocksCacheTest, ThePageCacheIsRarelyAskedUntilItHasDataAgain) {
  open(/*is_tiny=*/true);
  scan(0, kKeys, true);  // opens all files
  const auto misses_of_lookups = [this] {
    port::EngineMisses misses;
    const port::EngineCache::Mode memory_only(&misses);
    for (const auto& [name, value] : model_) {
      get(name);
    }
    return misses.size();
  };
  files_->asked = 0;
  EXPECT_EQ(misses_of_lookups(), model_.size());
  EXPECT_LT(files_->asked, model_.size() / 2);
  files_->miss_one_in = UINT64_MAX;
  EXPECT_LE(misses_of_lookups(), 16U);
}

// One table with keys of 100 bytes, whose index and filter have several partitions.
class LargeIndexTest : public CacheTest {
 protected:
  static constexpr std::uint64_t kRows = 8000;

  void SetUp() override {
    open();
    const auto batch = engine_->new_batch();
    for (std::uint64_t i = 0; i < kRows; ++i) {
      batch->put(port::Family::data, long_key(i), model_[long_key(i)] = key(i).append(1000, 'v'));
    }
    ASSERT_TRUE(engine_->write(*batch).has_value());
    engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
    executor_.run();
  }
  // With a small memtable, RocksDB does not take the table for a flush, whose index it would pin.
  void reopen(std::uint64_t cache_bytes) {
    engine_.reset();
    engine_ = engine_rocksdb::open_at(
                  {.env = env_.get(), .root = "/data", .compactions = false, .info_log = nullptr},
                  executor_, {.cache_bytes = cache_bytes, .write_buffer_bytes = 1U << 20})
                  .value();
    files_->miss_one_in = UINT64_MAX;
  }
  static std::string long_key(std::uint64_t number) { return std::string(96, 'k') + key(number); }
  std::uint64_t bytes_per_lookup() {
    constexpr std::uint64_t kLookups = 500;
    files_->read_bytes = 0;
    for (std::uint64_t i = 0; i < kLookups; ++i) {
      get(long_key(prng_.below(kRows)));
    }
    return files_->read_bytes / kLookups;
  }
};
INSTANTIATE_TEST_SUITE_P(Rocks, LargeIndexTest, testing::Values(EngineKind::rocksdb_quiet));

TEST_P(LargeIndexTest, ALookupReadsOnlyAPartOfAnIndexThatExceedsTheCache) {
  reopen(1);
  EXPECT_LT(bytes_per_lookup(), 16'000U);
  EXPECT_GE(engine_->stats().index_reads, 500U);
}

TEST_P(LargeIndexTest, DataBlocksDoNotEvictTheIndexAfterARestart) {
  constexpr std::uint64_t kCacheBytes = 128U << 10;  // the table has 9 MB
  reopen(kCacheBytes);
  bytes_per_lookup();
  const std::uint64_t index_reads = engine_->stats().index_reads;
  EXPECT_LT(bytes_per_lookup(), 6'000U);
  EXPECT_EQ(engine_->stats().index_reads, index_reads);
  EXPECT_GT(engine_->stats().block_cache_bytes, 0U);
  EXPECT_LE(engine_->stats().block_cache_bytes, kCacheBytes);
}

TEST_P(LargeIndexTest, AMissOfAnyPartitionIsNeitherAResultNorDamage) {
  reopen(1);
  get(long_key(0));  // opens the table
  files_->miss_one_in = 40;
  port::EngineMisses misses;
  const port::EngineCache::Mode memory_only(&misses);
  for (int i = 0; i < 400; ++i) {
    const std::uint64_t first = prng_.below(kRows - 100);
    get(long_key(first));
    scan(long_key(first), long_key(first + 100), prng_.chance(1, 2));
  }
  EXPECT_GT(misses.size(), 50U);
  EXPECT_EQ(engine_->stats().damage, "");
}

TEST(PageCachedFile, ACachedReadIsShortOnlyAtTheEnd) {
  const std::string path = testing::TempDir() + "ostraka_cached_" + std::to_string(::getpid());
  std::ofstream(path) << "0123456789";
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  ASSERT_TRUE(engine_rocksdb::with_page_cache(rocksdb::FileSystem::Default())
                  ->NewRandomAccessFile(path, {}, &file, nullptr)
                  .ok());
  std::filesystem::remove(path);
  std::string bytes(8, '-');
  rocksdb::Slice got;
  ASSERT_TRUE(file->Read(6, bytes.size(), {}, &got, bytes.data(), nullptr).ok());
  EXPECT_EQ(got.ToString(), "6789");
  const auto cached = dynamic_cast<engine_rocksdb::CachedFile&>(*file).read_cached(4, bytes);
  if (!cached.has_value()) {
    GTEST_SKIP() << "the file system cannot read without waiting";
  }
  EXPECT_EQ(bytes.substr(0, *cached), "456789");
}

}  // namespace
}  // namespace ostraka::engine_test
