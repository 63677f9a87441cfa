// RocksDB keeps a tombstone for each deleted key until compaction. These tests bound how many
// tombstones the engine and the state machine skip, using RocksDB's counters instead of timing.
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/log/entry.h"
#include "codec/types/collection.h"
#include "engine_rig.h"
#include "storage/kv/key_count.h"
#include "storage/kv/state_machine.h"

#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::engine_test {
namespace {

constexpr model::KeyspaceId kCache = model::KeyspaceId(1);
constexpr std::int64_t kStartMs = 1'000'000;
constexpr std::uint64_t kMarks = 30'000;

// Tombstones that this thread has skipped since the last call.
std::uint64_t take_passed_marks() {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  return std::exchange(rocksdb::get_perf_context()->internal_delete_skipped_count, 0);
}

std::string numbered(std::uint64_t number) { return std::to_string(1'000'000 + number); }

class RemovedKeys : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(rig_->open().has_value()); }

  std::unique_ptr<EngineRig> rig_ = make_rig(EngineKind::rocksdb_quiet);
};

TEST_F(RemovedKeys, AScanWithGapsMeetsEveryKeyAndNoStepIsLong) {
  std::set<std::string> kept;
  for (const bool removes : {false, true}) {
    const auto batch = rig_->engine().new_batch();
    for (std::uint64_t i = 0; i < 12'000; ++i) {
      // Tombstone runs of lengths around the step size, and two adjacent live keys.
      const bool stays = i == 2500 || i == 3012 || i == 3525 || i == 4549 || i == 5574;
      if (stays) {
        for (const std::string& key : {numbered(i), numbered(i) + '\0'}) {
          batch->put(port::Family::data, key, "v");
          kept.insert(key);
        }
      } else if (removes) {
        batch->remove(port::Family::data, numbered(i));
      } else {
        batch->put(port::Family::data, numbered(i), "v");
      }
    }
    ASSERT_TRUE(rig_->engine().write(*batch).has_value());
  }
  for (const bool forward : {true, false}) {
    const auto iter = rig_->engine().iterate(
        {.family = port::Family::data, .lower = "1", .upper = "2", .yields_at_tombstones = true});
    std::set<std::string> found;
    std::string last = forward ? "0" : "2";
    take_passed_marks();
    for (forward ? iter->seek_first() : iter->seek_last(); iter->valid();
         forward ? iter->next() : iter->prev()) {
      EXPECT_LT(take_passed_marks(), 1100U);
      ASSERT_TRUE(forward ? iter->key() > last : iter->key() < last);
      last = iter->key();
      ASSERT_NE(iter->is_in_tombstone_run(), kept.contains(last)) << last;
      if (!iter->is_in_tombstone_run()) {
        found.insert(last);
      }
    }
    EXPECT_TRUE(iter->status().has_value());
    EXPECT_EQ(found, kept);
  }
}

TEST_F(RemovedKeys, AScanBesideARemovedRangeDoesNotGoThroughIt) {
  const auto batch = rig_->engine().new_batch();
  for (std::uint64_t i = 0; i < 5000; ++i) {
    batch->put(port::Family::history, "m" + numbered(i), "v");
  }
  batch->remove_range(port::Family::history, "m", "n");
  ASSERT_TRUE(rig_->engine().write(*batch).has_value());
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  rocksdb::PerfContext& counts = *rocksdb::get_perf_context();
  counts.Reset();
  rig_->engine()
      .iterate({.family = port::Family::history, .lower = "a", .upper = "b"})
      ->seek_first();
  rig_->engine()
      .iterate({.family = port::Family::history, .lower = "x", .upper = "y"})
      ->seek_last();
  EXPECT_LT(counts.next_on_memtable_count + counts.prev_on_memtable_count, 10U);
}

class RemovedKeysOfShard : public RemovedKeys, public kv::ApplyListener {
 protected:
  void SetUp() override {
    RemovedKeys::SetUp();
    machine_ =
        std::make_unique<kv::StateMachine>(model::ShardId(1), rig_->engine(), kv::SessionLimits(),
                                           kv::StateMachineOptions{.write_behind_bytes = 0});
    ASSERT_TRUE(machine_->load().has_value());
  }
  void on_result(model::SessionId /*session*/, model::Serial /*serial*/,
                 const base::Result<base::ByteView>& /*results*/) override {}
  void on_state_hash(model::LogIndex /*index*/, std::uint64_t /*hash*/) override {}

  void apply(const std::string& command) {
    std::string payload;
    codec::EntryBuilder builder(payload);
    codec::EntryHeader header;
    header.log_time = base::WallTime::from_milliseconds(now_ms_);
    builder.begin(header);
    builder.add_command(command);
    builder.finish();
    std::vector<port::LogEntry> entries(1);
    entries[0].meta.index = machine_->applied().next();
    entries[0].meta.term = model::Term(1);
    entries[0].payload = base::Buffer::take(std::move(payload));
    ASSERT_TRUE(machine_->apply(entries, *this).has_value());
  }
  void apply(const codec::Operation& operation) {
    codec::CommandBuilder command;
    command.add(operation);
    apply(command.take());
  }
  void apply_to_keys(codec::OpCode code, std::uint64_t first, std::uint64_t end,
                     std::int64_t expiry_ms = 0) {
    codec::CommandBuilder command;
    for (std::uint64_t i = first; i < end; ++i) {
      command.add({.code = code, .keyspace = kCache, .expiry_ms = expiry_ms, .key = numbered(i)});
    }
    apply(command.take());
  }
  // The leader's periodic work, done ten times a second. Returns the tombstones skipped.
  std::uint64_t tick() {
    now_ms_ += 100;
    apply_to_keys(codec::OpCode::touch, 0, 1);
    take_passed_marks();
    const std::string removal =
        machine_->expired_command(base::WallTime::from_milliseconds(now_ms_), 512);
    if (!removal.empty()) {
      apply(removal);
    }
    std::ignore = machine_->collect_garbage(256);
    return take_passed_marks();
  }

  std::int64_t now_ms_ = kStartMs;
  std::unique_ptr<kv::StateMachine> machine_;
};

// Sessions and rate limiters: every use extends the TTL.
TEST_F(RemovedKeysOfShard, ExpiriesThatWereMovedAreNotPassedAgainAndAgain) {
  apply_to_keys(codec::OpCode::set, 0, 1000);
  for (std::int64_t round = 0; round <= 30; ++round) {
    apply_to_keys(codec::OpCode::expire_at, 0, 1000, kStartMs + 1000 + (round * 100));
  }
  std::uint64_t passed = 0;
  for (int i = 0; i < 60; ++i) {
    const std::uint64_t now = tick();
    EXPECT_LT(now, kMarks / 4);
    passed += now;
  }
  EXPECT_LT(passed, 3 * kMarks);
  EXPECT_EQ(machine_->expired_keys(), 1000U);
}

// A cache: keys expire all the time.
TEST_F(RemovedKeysOfShard, KeysThatHaveExpiredAreNotPassedAgainAndAgain) {
  std::uint64_t passed = 0;
  for (std::uint64_t i = 0; i < 60; ++i) {
    apply_to_keys(codec::OpCode::set, i * 100, (i + 1) * 100, now_ms_ + 150);
    passed += tick();
  }
  EXPECT_EQ(machine_->expired_keys(), 5900U);
  EXPECT_LT(passed, 3 * 5900U);
}

TEST_F(RemovedKeysOfShard, AKeyThatEndsBeforeAllOthersIsFound) {
  apply_to_keys(codec::OpCode::set, 0, 1, kStartMs + 1'000'000);
  tick();
  apply_to_keys(codec::OpCode::set, 1, 2, now_ms_ + 50);
  tick();
  EXPECT_EQ(machine_->expired_keys(), 1U);
}

// A list of jobs in progress, one of which is stuck.
TEST_F(RemovedKeysOfShard, ItemsThatLeftTheMiddleOfAListAreNotPassedAgainAndAgain) {
  constexpr std::uint64_t kJobs = 600;
  const auto push = [this](std::uint64_t first, std::uint64_t end) {
    std::string items;
    for (std::uint64_t i = first; i < end; ++i) {
      codec::append_item(items, numbered(i));
    }
    apply({.code = codec::OpCode::list_push, .keyspace = kCache, .key = "l", .value = items});
  };
  push(0, 200);
  take_passed_marks();
  for (std::uint64_t job = 1; job <= kJobs; ++job) {
    push(199 + job, 200 + job);
    apply({.code = codec::OpCode::list_remove,
           .keyspace = kCache,
           .number = 1,
           .key = "l",
           .value = numbered(job)});
  }
  EXPECT_LT(take_passed_marks(), 3 * kJobs);
  std::string found;
  codec::CommandBuilder count;
  count.add({.code = codec::OpCode::element_count,
             .keyspace = kCache,
             .flags = codec::flags_for(codec::DataType::list),
             .key = "l"});
  ASSERT_TRUE(machine_->read(count.take(), found).has_value());
  std::string wanted;
  codec::ResultWriter(wanted).integer(200);
  EXPECT_EQ(found, wanted);
}

TEST_F(RemovedKeysOfShard, AStepOfACountPassesFewOfThem) {
  apply_to_keys(codec::OpCode::set, 0, kMarks + 2);
  apply_to_keys(codec::OpCode::remove, 1, kMarks + 1);
  kv::KeyCount count;
  std::string next;
  do {
    take_passed_marks();
    ASSERT_TRUE(machine_->count_keys(kCache, next, 4, count).has_value());
    EXPECT_LT(take_passed_marks(), kMarks / 4);
  } while (!next.empty());
  EXPECT_EQ(count.keys, 2U);
}

}  // namespace
}  // namespace ostraka::engine_test
