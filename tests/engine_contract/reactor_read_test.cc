// Fetches whose blocks the reactor reads itself (port/file_reader.h).
#include "platform/engine_rocksdb/fetch/cache.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "port/cold_read.h"
#include "port/file_reader.h"
#include "step_executor.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::engine_test {
namespace {

// Reads real files, each in a step of its own.
class ReadingExecutor final : public StepExecutor, public port::FileReader {
 public:
  void run_blocking(unsigned lane, port::Closure job, port::Closure done) override {
    ++jobs;
    StepExecutor::run_blocking(lane, std::move(job), std::move(done));
  }
  [[nodiscard]] bool can_read() const override { return reads < reads_max; }
  void read(int descriptor, std::uint64_t offset, std::size_t size, OnRead done) override {
    EXPECT_TRUE(can_read());
    ++reads;
    direct_reads += (::fcntl(descriptor, F_GETFL) & O_DIRECT) != 0 ? 1 : 0;
    post([this, descriptor, offset, size, on_read = std::move(done)]() mutable {
      alignas(kBufferAlignment) std::array<char, kBytesMax> buffer = {};
      ASSERT_LE(size, buffer.size());
      const ssize_t got = ::pread(descriptor, buffer.data(), size, static_cast<off_t>(offset));
      ASSERT_GT(got, 0);
      std::string bytes(buffer.data(), static_cast<std::size_t>(got));
      fault(bytes);
      on_read(bytes);
    });
  }

  std::function<void(std::string&)> fault = [](std::string& /*bytes*/) {};
  int reads_max = INT32_MAX;
  int jobs = 0;
  int reads = 0;
  int direct_reads = 0;
};

class XorCiphers final : public port::FileCiphers {
 public:
  [[nodiscard]] NewFile new_stream() const override {
    return {std::string(kHeaderBytes, 'h'), std::make_unique<Cipher>()};
  }
  [[nodiscard]] base::Result<std::unique_ptr<port::StreamCipher>> open_stream(
      base::ByteView /*header*/) const override {
    return std::make_unique<Cipher>();
  }

 private:
  struct Cipher final : port::StreamCipher {
    void apply(std::uint64_t offset, base::ByteView in, char* out) const override {
      for (std::size_t i = 0; i < in.size(); ++i) {
        out[i] = static_cast<char>(in[i] ^ static_cast<char>((offset + i) % 251));
      }
    }
  };
};

// One table in a real file, whose blocks the reactor reads itself.
class ReactorReadTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kRows = 400;
  static constexpr std::uint64_t kRowsPerBlock = 8;  // at most

  void SetUp() override {
    ASSERT_NE(::mkdtemp(root_.data()), nullptr);
    create();
    if (!has_nowait()) {
      GTEST_SKIP() << "the file system cannot read without waiting";
    }
  }
  void TearDown() override {
    engine_.reset();
    executor_.run();
    std::filesystem::remove_all(root_);
  }
  void create() {
    engine_.reset();
    std::filesystem::remove_all(root_ + "/engine");
    reopen();
    const auto batch = engine_->new_batch();
    for (std::uint64_t i = 0; i < kRows; ++i) {
      batch->put(port::Family::data, key(i), value_of(key(i)));
    }
    ASSERT_TRUE(engine_->write(*batch).has_value());
    engine_->flush([](const base::Status& status) { EXPECT_TRUE(status.has_value()); });
    executor_.run();
    engine_.reset();
    // RocksDB loads all index and filter partitions of a table in level 0 when it opens the table.
    auto database = engine_rocksdb::Database::open(
                        location(), {}, [] {}, std::make_shared<engine_rocksdb::Damage>(), 1)
                        .value();
    ASSERT_TRUE(database->db()
                    .CompactRange({}, database->handle(port::Family::data), nullptr, nullptr)
                    .ok());
    database.reset();
    reopen();
  }
  [[nodiscard]] engine_rocksdb::Location location() const {
    return {.env = real_env_, .root = root_, .compactions = false, .info_log = nullptr};
  }
  // The next 16 lookups do not ask the page cache, so they miss whatever it holds.
  void reopen(const engine_rocksdb::Options& options = {}) {
    engine_.reset();
    engine_ = engine_rocksdb::open_at(location(), executor_, options).value();
    executor_.jobs = executor_.reads = executor_.direct_reads = 0;
    port::EngineMisses misses;
    const port::EngineCache::Mode memory_only(&misses);
    for (int asked = 0; asked < 100;) {
      engine_rocksdb::MissedBlock block;
      std::ignore = dynamic_cast<engine_rocksdb::Cache&>(*engine_->cache()).run_lookup(block, [&] {
        engine_rocksdb::DiskWaitScope& scope = *engine_rocksdb::DiskWaitScope::current();
        asked += scope.asks_page_cache() ? 1 : 0;
        std::ignore = scope.need_disk();
      });
    }
  }
  [[nodiscard]] std::string table() const {
    for (const auto& file : std::filesystem::directory_iterator(root_ + "/engine")) {
      if (file.path().extension() == ".sst") {
        return file.path();
      }
    }
    return {};
  }
  static std::string key(std::uint64_t number) { return std::to_string(1000 + number); }
  static std::string value_of(const std::string& name) { return name + std::string(1000, 'v'); }
  void get(const std::string& name) {
    std::string value;
    const base::Result<bool> found = engine_->get(port::Family::data, name, value, nullptr);
    EXPECT_TRUE(found.has_value() ? value == value_of(name)
                                  : found.error().code == base::ErrorCode::not_in_memory);
  }
  // Returns the number of fetches.
  int until_fetched(const std::function<void()>& run) {
    port::ColdRead cold;
    int fetches = 0;
    for (; !cold.attempt(*engine_, run, [] {}); ++fetches) {
      executor_.run();
      EXPECT_FALSE(cold.is_waiting());
    }
    return fetches;
  }
  [[nodiscard]] std::uint64_t blocking_reads() { return engine_->stats().cache.blocking_reads; }
  std::string key_of_next_block() { return key((next_row_ += kRowsPerBlock) % kRows); }
  // Returns the most fetches that a key has needed.
  int read_cold(int keys) {
    int fetches = 0;
    for (int i = 0; i < keys; ++i) {
      fetches = std::max(fetches, until_fetched([&, name = key_of_next_block()] { get(name); }));
    }
    return fetches;
  }
  [[nodiscard]] bool has_nowait() const {
    const int file = ::open(table().c_str(), O_RDONLY | O_CLOEXEC);
    char byte = 0;
    const iovec piece{.iov_base = &byte, .iov_len = 1};
    const bool has_flag = ::preadv2(file, &piece, 1, INT32_MAX, RWF_NOWAIT) == 0;
    ::close(file);
    return has_flag;
  }
  [[nodiscard]] bool has_direct_io() const {
    struct statx info{};
    return ::statx(AT_FDCWD, table().c_str(), 0, STATX_DIOALIGN, &info) == 0 &&
           info.stx_dio_offset_align != 0 && std::filesystem::exists("/proc/self/fd");
  }

  std::string root_ = testing::TempDir() + "ostraka_reads_XXXXXX";
  std::unique_ptr<rocksdb::Env> encrypting_ =
      engine_rocksdb::make_encrypting_environment(std::make_shared<XorCiphers>());
  rocksdb::Env* real_env_ = &engine_rocksdb::environment();
  ReadingExecutor executor_;
  std::unique_ptr<port::Engine> engine_;
  std::uint64_t next_row_ = 0;
};

TEST_F(ReactorReadTest, OneFetchReadsAllBlocksOfAKeyWithoutAThread) {
  for (const bool is_encrypted : {false, true}) {
    if (is_encrypted) {
      real_env_ = encrypting_.get();
      create();
    }
    EXPECT_EQ(read_cold(10), 1);
    EXPECT_EQ(executor_.jobs, 0);
    EXPECT_EQ(executor_.reads, 12);  // with the filter and the index
    EXPECT_EQ(executor_.direct_reads, has_direct_io() ? 12 : 0);
    EXPECT_EQ(engine_->stats().index_reads, 2U);
    EXPECT_EQ(blocking_reads(), 0U);
  }
}

TEST_F(ReactorReadTest, DirectReadsAreOptional) {
  reopen({.direct_reads = false});
  read_cold(10);
  EXPECT_GT(executor_.reads, 0);
  EXPECT_EQ(executor_.direct_reads, 0);
}

// Otherwise the blocks that the page cache has would be read from the disk.
TEST(LookupScoreTest, ReadsAreDirectOnlyWhileThePageCacheNearlyAlwaysMisses) {
  StepExecutor executor;
  engine_rocksdb::Cache cache(executor, {}, nullptr, nullptr);
  port::EngineMisses misses;
  const port::EngineCache::Mode memory_only(&misses);
  const auto direct_reads = [&cache](int hit_one_in) {
    int direct = 0;
    for (int lookup = 0, asked = 0; lookup < 4000; ++lookup) {
      engine_rocksdb::MissedBlock block;
      std::ignore = cache.run_lookup(block, [&] {
        engine_rocksdb::DiskWaitScope& scope = *engine_rocksdb::DiskWaitScope::current();
        if (scope.asks_page_cache() && ++asked % hit_one_in == 0) {
          scope.note_page_cache_hit();
        } else {
          std::ignore = scope.need_disk();
        }
      });
      direct += block.is_direct ? 1 : 0;
    }
    return direct;
  };
  EXPECT_EQ(direct_reads(4), 0);
  EXPECT_GT(direct_reads(50), 3000);
  EXPECT_LT(direct_reads(4), 500);
}

TEST_F(ReactorReadTest, AThreadRepeatsAReadThatWentWrong) {
  const std::vector<std::function<void(std::string&)>> faults = {
      [](std::string& bytes) { bytes.clear(); },
      [](std::string& bytes) { bytes.resize(bytes.size() / 2); },
      [](std::string& bytes) { ++bytes[bytes.size() / 2]; }};
  for (const auto& fault : faults) {
    reopen();
    executor_.fault = fault;
    EXPECT_EQ(read_cold(10), 1);
    EXPECT_EQ(executor_.jobs, 10);
    EXPECT_EQ(blocking_reads(), 0U);
    EXPECT_EQ(engine_->stats().damage, "");
  }
}

TEST_F(ReactorReadTest, ThreadsTakeOverWhenTheReaderIsFull) {
  executor_.reads_max = 3;
  EXPECT_EQ(until_fetched([&] {
              for (std::uint64_t i = 0; i < 16; ++i) {
                get(key(kRowsPerBlock * i));
              }
            }),
            1);
  EXPECT_EQ(executor_.reads, 3);
  EXPECT_EQ(blocking_reads(), 0U);
}

TEST_F(ReactorReadTest, AFetchEndsIfItsBlocksDoNotStayInTheCache) {
  reopen({.cache_bytes = 1});
  read_cold(1);
  EXPECT_GT(executor_.jobs, 0);
}

// The reader fails the test if it finds the descriptor closed.
TEST_F(ReactorReadTest, AReadOutlivesItsTableAndTheEngine) {
  std::array<port::ColdRead, 10> reads;
  for (port::ColdRead& read : reads) {
    std::ignore = read.attempt(
        *engine_, [&] { get(key_of_next_block()); }, [] { ADD_FAILURE() << "called back"; });
  }
  EXPECT_GT(executor_.reads, 0);
  engine_.reset();
  std::filesystem::remove(table());
  executor_.run();
  EXPECT_EQ(executor_.jobs, 0);
}

}  // namespace
}  // namespace ostraka::engine_test
