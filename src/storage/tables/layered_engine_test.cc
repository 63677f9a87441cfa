// The layered engine with its jobs and caches, over a simulated object store.
#include "storage/tables/layered_engine.h"

#include "base/prng.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_object_store.h"
#include "port/cold_read.h"
#include "port/task/task_group.h"
#include "storage/tables/garbage.h"
#include "storage/tables/write/job.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tables {
namespace {

using port::Family;
using Listing = std::vector<std::pair<std::string, std::string>>;

constexpr Options kSmallTables{.block_bytes = 128,
                               .table_bytes = 2048,
                               .read_ahead_bytes = 512,
                               .runs_max = 3,
                               .compaction_step_bytes = 4096,
                               .memory_cache_bytes = 64 << 10,
                               .disk_cache_bytes = 0};

class SharedShard {
 public:
  explicit SharedShard(const Options& options = kSmallTables)
      : cache(std::make_shared<TableCache>(
            *files_,
            [this](const std::string&) { return std::shared_ptr<port::ObjectStore>(store); },
            options)) {}

  template <typename Change>
  void write(Change change) {
    const auto batch = engine.new_batch();
    change(*batch);
    ASSERT_TRUE(engine.write(*batch).has_value());
    ++version_;
  }
  void put(const std::string& key, const std::string& value) {
    write([&](port::WriteBatch& batch) { batch.put(Family::data, key, value); });
  }
  void fill(int count) {
    for (int i = 0; i < count; ++i) {
      put(fmt::format("k{:04}", i), std::to_string(prng_.next()));
    }
    ASSERT_TRUE(run_job().has_value());
  }

  // A flush without a plan. Commits the result, and drops the local rows.
  base::Result<JobResult> run_job(const std::optional<CompactionPlan>& plan = {}) {
    base::Result<JobResult> result = base::fail(base::ErrorCode::busy, "not called back");
    JobContext context{.local = *local_,
                       .tables = cache,
                       .location = {.url = "sim://store", .folder = "f/"},
                       .random = prng_.next()};
    JobStart start{.shard = model::ShardId(2),
                   .manifest = engine.manifest(),
                   .local_rows = local_->snapshot(),
                   .version = version_,
                   .ranges = {key_range_of({.family = Family::data, .lower = {}, .upper = {}})}};
    port::TaskGroup job(executor_);
    job.spawn(plan.has_value() ? tables::compact(std::move(context), std::move(start), *plan)
                               : tables::flush(std::move(context), std::move(start)),
              [&result](auto done) { result = std::move(done); });
    drain();
    OSTRAKA_TRY(result);
    write([&](port::WriteBatch& batch) { engine.set_record(batch, {result->manifest}); });
    if (!plan.has_value()) {
      const auto batch = local_->new_batch();
      batch->remove_range(Family::data, "", "~");
      OSTRAKA_TRY(local_->write(*batch));
    }
    return result;
  }
  void compact_as_planned() {
    while (auto plan = plan_compaction(*engine.manifest(), cache->options().runs_max)) {
      while (plan.has_value()) {
        plan = run_job(plan).value().rest;
      }
    }
  }

  template <typename Read>
  auto read(Read run) {
    decltype(run()) result;
    for (port::ColdRead cold; !cold.attempt(engine, [&] { result = run(); }, [] {});) {
      drain();
    }
    return result;
  }
  // "nil" for a missing key.
  base::Result<std::string> get(const std::string& key, const port::EngineSnapshot* at = nullptr) {
    return read([&]() -> base::Result<std::string> {
      std::string value;
      OSTRAKA_ASSIGN(const bool is_present, engine.get(Family::data, key, value, at));
      return is_present ? value : "nil";
    });
  }
  base::Result<Listing> scan(const std::string& lower, const std::string& upper, bool is_forward) {
    return read([&]() -> base::Result<Listing> {
      Listing rows;
      const auto it = engine.iterate({Family::data, lower, upper}, nullptr);
      for (is_forward ? it->seek_first() : it->seek_last(); it->valid();
           is_forward ? it->next() : it->prev()) {
        rows.emplace(is_forward ? rows.end() : rows.begin(), it->key(), it->value());
      }
      OSTRAKA_TRY(it->status());
      return rows;
    });
  }
  void drain() { scheduler_.run_until(scheduler_.now() + base::Duration::seconds(10)); }
  [[nodiscard]] StoreStatus requests() const { return cache->store("sim://store").status(); }

 private:
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  std::unique_ptr<port::Engine> local_ = engine_memory::open(*files_, executor_, {}).value();
  base::Prng prng_{5};
  std::uint64_t version_ = 0;

 public:
  const std::shared_ptr<sim_ports::SimObjectStore> store =
      std::make_shared<sim_ports::SimObjectStore>();
  const std::shared_ptr<TableCache> cache;
  TableFetcher fetcher{executor_, cache, nullptr};
  LayeredEngine engine{*local_, &fetcher, "manifest", [this] { return version_ + 1; }};
};

class LayeredEngineModel : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  // Some keys are longer than the bounds in a manifest.
  std::string some_key() {
    const std::uint64_t number = prng_.below(400);
    return fmt::format("k{}{:03}", std::string(number % 9 == 0 ? 200 : 0, '5'), number);
  }
  std::pair<std::string, std::string> some_range() {
    const auto [lower, upper] = std::minmax<std::string>({some_key(), some_key()});
    return {lower, upper + '\0'};
  }
  void change(port::WriteBatch& batch) {
    const std::string key = some_key();
    if (prng_.chance(1, 200)) {
      const auto [lower, upper] = some_range();
      batch.remove_range(Family::data, lower, upper);
      rows_.erase(rows_.lower_bound(lower), rows_.lower_bound(upper));
    } else if (prng_.chance(1, 4)) {
      batch.remove(Family::data, key);
      rows_.erase(key);
    } else {
      rows_[key] = std::string(prng_.below(60), static_cast<char>(prng_.next()));
      batch.put(Family::data, key, rows_[key]);
    }
  }
  void compare() {
    const std::string key = some_key();
    ASSERT_EQ(shard_.get(key), rows_.contains(key) ? rows_[key] : "nil") << key;
    const auto [lower, upper] = some_range();
    ASSERT_TRUE(shard_.scan(lower, upper, prng_.chance(1, 2)) ==
                Listing(rows_.lower_bound(lower), rows_.lower_bound(upper)));
  }

  base::Prng prng_{GetParam()};
  SharedShard shard_;
  std::map<std::string, std::string> rows_;
};

TEST_P(LayeredEngineModel, BehavesLikeASortedMap) {
  std::optional<CompactionPlan> plan;
  int compaction_steps = 0;
  for (int round = 0; round < 40; ++round) {
    for (std::uint64_t left = prng_.below(60); left > 0; --left) {
      shard_.write([this](port::WriteBatch& batch) { change(batch); });
    }
    ASSERT_NO_FATAL_FAILURE(compare());
    plan = plan.has_value() ? plan : plan_compaction(*shard_.engine.manifest(), 3);
    if (plan.has_value() && prng_.chance(1, 2)) {
      plan = shard_.run_job(plan).value().rest;
      ++compaction_steps;
    } else {
      ASSERT_TRUE(shard_.run_job().has_value());
    }
    ASSERT_EQ(decode_manifest_record(encode(shard_.engine.record())), shard_.engine.record());
    ASSERT_NO_FATAL_FAILURE(compare());
  }
  EXPECT_GT(compaction_steps, 3);
  EXPECT_TRUE(shard_.scan("", "", true) == Listing(rows_.begin(), rows_.end()));
}

INSTANTIATE_TEST_SUITE_P(Seeds, LayeredEngineModel, ::testing::Values(1, 2, 3, 4));

TEST(LayeredEngine, AScanStopsInARunOfTombstonesInBothDirections) {
  SharedShard shard({.disk_cache_bytes = 0});
  shard.fill(2500);
  shard.write([](port::WriteBatch& batch) {
    for (int i = 0; i < 2500; ++i) {
      batch.remove(Family::data, fmt::format("k{:04}", i));
    }
  });
  for (const bool is_forward : {true, false}) {
    EXPECT_TRUE(shard.read([&] {
      const auto it =
          shard.engine.iterate({.lower = "k", .upper = "l", .yields_at_tombstones = true}, nullptr);
      is_forward ? it->seek_first() : it->seek_last();
      return it->is_in_tombstone_run();
    })) << is_forward;
  }
}

TEST(LayeredEngine, AColdGetIsOneRequestOnceTheIndexIsCached) {
  SharedShard shard;
  shard.fill(40);
  ASSERT_NE(shard.get("k0000").value(), "nil");
  EXPECT_EQ(shard.requests().gets, 2U);
  ASSERT_NE(shard.get("k0039").value(), "nil");
  EXPECT_EQ(shard.requests().gets, 3U);
  ASSERT_NE(shard.get("k0039").value(), "nil");
  ASSERT_EQ(shard.get("k0020 is missing"), "nil");
  EXPECT_EQ(shard.requests().gets, 3U);
}

TEST(LayeredEngine, AReadThatFindsItsBlocksOneByOneReadsAhead) {
  Options options = kSmallTables;
  options.table_bytes = options.memory_cache_bytes = 1 << 20;
  options.read_ahead_bytes = 32 * options.block_bytes;
  SharedShard shard(options);
  shard.fill(1000);  // about 200 blocks
  EXPECT_TRUE(shard.read([&shard] {
    std::string value;
    for (int i = 0; i < 1000; ++i) {
      const std::string key = fmt::format("k{:04}", i * 7 % 1000);
      if (shard.engine.get(Family::data, key, value, nullptr) != true) {
        return false;
      }
    }
    return true;
  }));
  EXPECT_LT(shard.requests().gets, 30U);
}

TEST(LayeredEngine, AMissingOrDamagedTableIsAnErrorAndNeverAMissingKey) {
  for (const bool is_missing : {false, true}) {
    SharedShard shard;
    shard.fill(40);
    std::string& table = shard.store->objects().begin()->second;
    is_missing ? shard.store->objects().clear() : void(table[5] ^= 1);
    EXPECT_EQ(shard.get("k0000").error().code, base::ErrorCode::object_damaged);
    EXPECT_EQ(shard.scan("", "", true).error().code, base::ErrorCode::object_damaged);
    EXPECT_EQ(shard.scan("", "", false).error().code, base::ErrorCode::object_damaged);
    EXPECT_EQ(shard.run_job(CompactionPlan{.merged_runs = 1}).error().code,
              base::ErrorCode::object_damaged);
    EXPECT_EQ(shard.cache->status().damaged_tables.size(), 1U);
  }
}

TEST(LayeredEngine, ABitThatFlipsInTransitIsNoDamage) {
  SharedShard shard;
  shard.fill(40);
  ASSERT_NE(shard.get("k0039").value(), "nil");
  shard.store->faults().before_request = [&shard](const std::string& key) {
    shard.store->objects().at(key)[5] ^= 1;
  };
  EXPECT_NE(shard.get("k0000").value_or("nil"), "nil");
  EXPECT_TRUE(shard.cache->status().damaged_tables.empty());
}

TEST(LayeredEngine, OnlyAFailedProbeBeginsAnOutageOfAStoreThatHasWorked) {
  SharedShard shard;
  shard.fill(40);
  StoreClient& client = shard.cache->store("sim://store");
  const std::string object = shard.store->objects().begin()->first;
  ASSERT_TRUE(client.probe(object).has_value());
  shard.store->faults().outage_from = shard.store->requests();
  EXPECT_EQ(shard.get("k0039").error().code, base::ErrorCode::store_unavailable);
  EXPECT_FALSE(shard.requests().read_error.has_value());
  EXPECT_TRUE(client.needs_probe());
  EXPECT_FALSE(client.probe(object).has_value());
  const std::uint64_t requests = shard.store->requests();
  EXPECT_EQ(shard.get("k0020").error().code, base::ErrorCode::store_unavailable);
  EXPECT_EQ(shard.store->requests(), requests);
}

TEST(LayeredEngine, CachedReadsWorkDuringAnOutageAndOthersFailWithoutARequest) {
  SharedShard shard;
  shard.fill(40);
  const std::string cached = shard.get("k0000").value();
  shard.store->faults().outage_from = shard.store->requests();
  EXPECT_EQ(shard.get("k0039").error().code, base::ErrorCode::store_unavailable);
  const std::uint64_t requests = shard.store->requests();
  EXPECT_EQ(shard.get("k0020").error().code, base::ErrorCode::store_unavailable);
  EXPECT_EQ(shard.store->requests(), requests);
  EXPECT_EQ(shard.get("k0000"), cached);
  shard.put("k0001", "kept");
  EXPECT_EQ(shard.run_job().error().code, base::ErrorCode::store_unavailable);
  EXPECT_EQ(shard.get("k0001"), "kept");

  shard.store->faults() = {};
  ASSERT_TRUE(shard.cache->store("sim://store").probe(shard.store->objects().begin()->first));
  EXPECT_NE(shard.get("k0039").value(), "nil");
}

TEST(LayeredEngine, ASnapshotKeepsItsTablesInUse) {
  SharedShard shard;
  shard.fill(40);
  const std::set<TableId> first = shard.cache->tables_in_use("f/");
  const std::string old_value = shard.get("k0007").value();
  auto snapshot = shard.engine.snapshot();
  shard.fill(40);
  ASSERT_TRUE(shard.run_job(CompactionPlan{.merged_runs = 2}).has_value());
  EXPECT_EQ(shard.get("k0007", snapshot.get()), old_value);
  EXPECT_NE(shard.get("k0007"), old_value);
  EXPECT_TRUE(shard.cache->tables_in_use("f/").contains(*first.begin()));
  snapshot.reset();
  EXPECT_FALSE(shard.cache->tables_in_use("f/").contains(*first.begin()));
}

TEST(LayeredEngine, CompactionBoundsTheRunsAndTheRewrites) {
  Options options = kSmallTables;
  options.runs_max = Options().runs_max;
  SharedShard shard(options);
  base::Prng prng(3);
  std::uint64_t flushed_bytes = 0;
  for (int flush = 0; flush < 100; ++flush) {
    for (int i = 0; i < 20; ++i) {
      shard.put(fmt::format("k{}", prng.next()), "v");
    }
    const std::uint64_t before = shard.requests().written_bytes;
    ASSERT_TRUE(shard.run_job().has_value());
    flushed_bytes += shard.requests().written_bytes - before;
    shard.compact_as_planned();
    ASSERT_LE(shard.engine.manifest()->runs.size(), options.runs_max);
  }
  EXPECT_LT(shard.requests().written_bytes, 6 * flushed_bytes);
}

TEST(LayeredEngine, TheCachesStayWithinTheirLimits) {
  Options options = kSmallTables;
  options.memory_cache_bytes = 8 << 10;
  options.disk_cache_bytes = 16 << 10;
  SharedShard shard(options);
  shard.fill(4000);
  ASSERT_GT(shard.requests().written_bytes, 5 * options.disk_cache_bytes);
  for (int i = 300; i < 4000; i += 7) {
    ASSERT_NE(shard.get(fmt::format("k{:04}", i)).value(), "nil");
    ASSERT_NE(shard.get(fmt::format("k{:04}", i - 200)).value(), "nil");  // only on the disk
    ASSERT_LE(shard.cache->status().memory_bytes, options.memory_cache_bytes);
    ASSERT_LE(shard.cache->status().disk_bytes, options.disk_cache_bytes);
  }
  EXPECT_GT(shard.cache->status().disk_reads, 0U);
}

TEST(TableDiskCache, TinyBlocksCannotFillTheMemory) {
  sim_ports::SimDisk disk;
  const auto files = disk.open_process();
  DiskCache cache(*files, 1 << 20);
  for (std::uint64_t offset = 0; offset < 5000; ++offset) {
    cache.write({.offset = offset}, "tiny");
  }
  EXPECT_FALSE(cache.contains({.offset = 0}));
  EXPECT_EQ(cache.read({.offset = 4999}), "tiny");
}

TEST(TableDiskCache, BlocksOfAnEarlierProcessCountTowardsTheLimitAndAreIndexedOnDemand) {
  constexpr std::uint64_t kLimit = 64 << 10;
  sim_ports::SimDisk disk;
  const auto files = disk.open_process();
  {
    DiskCache earlier(*files, kLimit);
    earlier.write({.offset = 1}, "whole");
    earlier.write({.offset = 2}, "torn");
    const std::string path = "table-cache/" + files->list(kDiskCacheFolder).value().at(0);
    ASSERT_TRUE(
        files->open(path, port::OpenMode::read_write).value()->truncate(earlier.bytes() - 1));
    ASSERT_TRUE(port::replace_file(*files, "table-cache/7", "of another format"));
  }
  DiskCache cache(*files, kLimit);
  ASSERT_TRUE(cache.open().has_value());
  EXPECT_EQ(files->exists("table-cache/7"), false);
  EXPECT_FALSE(cache.contains({.offset = 1}));
  EXPECT_EQ(cache.index_old_segments(), 1U);
  EXPECT_EQ(cache.read({.offset = 1}), "whole");
  for (std::uint64_t offset = 10; offset < 80; ++offset) {
    cache.write({.offset = offset}, std::string(1000, 'x'));
    ASSERT_LE(cache.bytes(), kLimit);
  }
  EXPECT_FALSE(cache.contains({.offset = 1}));
}

TEST(TableGarbage, KeepsTablesInUseAndThoseOfJobsThatMayStillCommit) {
  const auto table = [](std::uint64_t shard, std::uint64_t sequence) {
    return TableId{.shard = model::ShardId(shard), .sequence = sequence};
  };
  const TableUse use{.replicas = {{model::ShardId(2), {.sequence = 5}}}, .tables = {table(3, 1)}};
  ASSERT_EQ(decode_table_use(encode(use)), use);
  std::set<TableId> unused{table(2, 4), table(2, 5), table(2, 6), table(3, 1), table(3, 9)};
  remove_needed(use, unused);
  EXPECT_EQ(unused, (std::set{table(2, 4), table(3, 9)}));
}

}  // namespace
}  // namespace ostraka::tables
