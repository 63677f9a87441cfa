// A shard with shared storage gives the same results as a shard with local storage.
#include "storage/kv/shared_storage.h"

#include "codec/types/collection.h"
#include "model/shard_id_ranges.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_object_store.h"
#include "port/cold_read.h"
#include "port/task/task_group.h"
#include "storage/kv/change_log/change_log_world_test.h"
#include "storage/kv/change_log/random_shard_write_test.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

// Keeps no block that nobody holds, and never prefetches, so most entries are undone at least once.
class UncachedReplica {
 public:
  UncachedReplica(sim_ports::SimExecutor& executor, const std::shared_ptr<port::ObjectStore>& store,
                  bool yields)
      : executor_(executor),
        yields_(yields),
        tables_(std::make_shared<tables::TableCache>(
            files_, [store](const std::string&) { return store; },
            tables::Options{.block_bytes = 2048, .memory_cache_bytes = 0, .disk_cache_bytes = 0})) {
    EXPECT_TRUE(machine.load().has_value());
  }

  // Returns the results of the new entries.
  std::vector<std::string> catch_up(std::span<const port::LogEntry> log) {
    Notification told;
    told.is_patient = yields_;
    std::vector<std::unique_ptr<port::EngineFetch>> fetches;
    while (machine.applied().value() < log.size()) {
      port::EngineMisses misses;
      const port::EngineCache::TableMissScope scope(&misses);
      const base::Status status = machine.apply(log.subspan(machine.applied().value()), told);
      if (!status.has_value()) {
        const bool is_suspended = yields_ && status.error().code == base::ErrorCode::busy;
        OSTRAKA_ASSERT(is_suspended || status.error().code == base::ErrorCode::not_in_memory,
                       "only a miss fails");
        undone_entries += is_suspended ? 0 : 1;
        waits_for_writes += is_suspended && misses.empty() ? 1 : 0;
        std::erase_if(misses, [](const auto& miss) { return miss.is_pause; });
        fetches.push_back(misses.empty() ? nullptr : fetcher_.fetch(misses, 0, [] {}));
        drain();
      }
    }
    return told.results;
  }
  std::string read(const Operation& operation) {
    const tables::AllowStoreWaits waits;
    std::string results;
    EXPECT_TRUE(machine.read(command({operation}), results).has_value());
    return text_of(results);
  }
  // Uploads the tables of the job that has begun, and returns its commit.
  CommitJob run_job(bool compacts) {
    BegunJob begun = machine.shared_storage()->take_job().value();
    tables::JobContext context{
        .local = *engine_, .tables = tables_, .location = {.url = "sim://store", .folder = "f/"}};
    const std::size_t runs = begun.start.manifest->runs.size();
    port::TaskGroup job(executor_);
    job.spawn(compacts && runs > 0 ? tables::compact(std::move(context), std::move(begun.start),
                                                     {.merged_runs = runs})
                                   : tables::flush(std::move(context), std::move(begun.start)),
              [&begun](base::Result<tables::JobResult> result) {
                begun.commit.manifest = result.value().manifest;
              });
    drain();
    return begun.commit;
  }
  void collect_garbage(bool leads) {
    const tables::AllowStoreWaits waits;
    while (machine.collect_garbage(1000, leads)) {
    }
  }

 private:
  void drain() {
    executor_.scheduler().run_until(executor_.scheduler().now() + base::Duration::seconds(1));
  }

  sim_ports::SimExecutor& executor_;
  const bool yields_;
  TestFiles files_;
  std::shared_ptr<tables::TableCache> tables_;
  std::unique_ptr<port::Engine> engine_ = engine_memory::open(files_, executor_, {}).value();
  tables::TableFetcher fetcher_{executor_, tables_, nullptr};

 public:
  StateMachine machine{
      model::with_shared_storage(model::ShardId(2)),
      *engine_,
      {},
      {.learns_bounds = true, .write_behind_bytes = 1024, .cache_bytes = 0, .tables = &fetcher_}};
  int undone_entries = 0;
  int waits_for_writes = 0;
};

class SharedStorageTest : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  SharedStorageTest() { local_.define(mvcc::all_keys()); }

  static Operation on(OpCode code, base::ByteView key = {}, base::ByteView value = {}) {
    return {.code = code, .keyspace = mvcc::kInPieces, .key = key, .value = value};
  }
  // Copies the new entries of the local shard.
  std::vector<std::string> replicate() {
    log_.insert(log_.end(), local_.log().begin() + std::ssize(log_), local_.log().end());
    std::vector<std::string> results = leader_.catch_up(log_);
    EXPECT_EQ(follower_.catch_up(log_), results);
    return results;
  }
  // The local shard gets an empty entry instead, so that the versions stay equal.
  void append(const ManifestStep& step) {
    replicate();
    local_.advance_time(0);
    steps_.append({.type = codec::EntryType::manifest_step}, {encode(step)});
    log_.push_back(steps_.log().back());
    log_.back().meta.index = local_.last();
    replicate();
  }
  CommitJob upload(UncachedReplica& replica, bool compacts = false) {
    const std::uint64_t token = prng_.next() | 1U;
    replica.machine.shared_storage()->expect_job(token);
    append(BeginJob{.token = token});
    return replica.run_job(compacts);
  }
  void commit(const CommitJob& job) {
    append(job);
    leader_.collect_garbage(/*leads=*/true);
    follower_.collect_garbage(/*leads=*/false);
  }
  void expect_same(const Operation& read) {
    replicate();
    EXPECT_EQ(leader_.read(read), local_.read(read));
    EXPECT_EQ(follower_.read(read), local_.read(read));
  }
  void write_at_random() {
    std::vector<std::string> expected;
    for (std::uint64_t left = prng_.below(8); left > 0; --left) {
      local_.now_ms += prng_.between(0, 20);
      expected.push_back(local_.apply({}, {changes::random_write(prng_, local_)}).at(0));
    }
    ASSERT_EQ(replicate(), expected);
  }

  base::Prng prng_{1};
  World world_;
  Replica local_{world_, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 0}};
  Replica steps_{world_, model::ShardId(3)};  // only encodes entries
  std::vector<port::LogEntry> log_;
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  std::shared_ptr<port::ObjectStore> store_ = std::make_shared<sim_ports::SimObjectStore>();
  UncachedReplica leader_{executor_, store_, /*yields=*/false};
  UncachedReplica follower_{executor_, store_, /*yields=*/true};
};

TEST_P(SharedStorageTest, UndoneEntriesLeaveNoTrace) {
  prng_ = base::Prng(GetParam());
  mvcc::set_retention(local_, GetParam() % 2 == 0 ? 500 : 0);
  replicate();
  for (int round = 0; round < 30; ++round) {
    ASSERT_NO_FATAL_FAILURE(write_at_random());
    const CommitJob job = upload(leader_, /*compacts=*/prng_.chance(1, 3));
    ASSERT_NO_FATAL_FAILURE(write_at_random());
    if (!prng_.chance(1, 8)) {
      commit(job);
    }
    expect_same(on(OpCode::value_of, std::to_string(prng_.below(8))));
    ASSERT_EQ(leader_.machine.state_hash(), follower_.machine.state_hash());
  }
  EXPECT_GT(follower_.undone_entries, 10);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SharedStorageTest, ::testing::Values(1, 2, 3, 4));

TEST_F(SharedStorageTest, ALongEntryIsWrittenOnAnotherThreadTogetherWithItsManifest) {
  local_.run(on(OpCode::set, "flushed", "old"));
  commit(upload(leader_));
  std::string members;
  for (int i = 0; i < 1000; ++i) {
    codec::append_item(members, "a member of a set " + std::to_string(i));
  }
  Operation add = on(OpCode::element_put, "set", members);
  add.flags = static_cast<std::uint32_t>(codec::DataType::set);
  Operation copy = on(OpCode::copy, "set");
  copy.key2 = "copy";
  local_.run({on(OpCode::flush_keyspace), add});
  replicate();
  EXPECT_GT(std::exchange(follower_.waits_for_writes, 0), 0);
  EXPECT_EQ(follower_.machine.shared_storage()->engine().record(),
            leader_.machine.shared_storage()->engine().record());
  commit(upload(leader_));
  local_.run(copy);
  expect_same(on(OpCode::value_of, "copy"));
  expect_same(on(OpCode::get, "flushed"));
  EXPECT_GT(follower_.waits_for_writes, 0);
  EXPECT_EQ(leader_.machine.state_hash(), follower_.machine.state_hash());
}

TEST_F(SharedStorageTest, ALaterJobFencesAFormerLeader) {
  local_.run(on(OpCode::set, "a", "old"));
  const CommitJob former = upload(follower_);
  local_.run(on(OpCode::set, "a", "new"));
  const CommitJob current = upload(leader_);
  commit(former);
  EXPECT_TRUE(leader_.machine.shared_storage()->manifest().runs.empty());
  commit(current);
  EXPECT_EQ(follower_.machine.shared_storage()->unflushed_bytes(), 0U);
  commit(former);
  expect_same(on(OpCode::get, "a"));
}

TEST_F(SharedStorageTest, KeysThatAreFlushedDuringAnUploadStayDeleted) {
  local_.run(on(OpCode::set, "a", "1"));
  const CommitJob job = upload(leader_);
  local_.run(on(OpCode::flush_keyspace));
  commit(job);
  ASSERT_EQ(local_.read(on(OpCode::get, "a")), "nil");
  expect_same(on(OpCode::get, "a"));
}

}  // namespace
}  // namespace ostraka::kv::testing
