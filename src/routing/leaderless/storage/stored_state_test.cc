// Tests that the Merkle tree matches the records, whichever of journal and engine survives.
#include "routing/leaderless/storage/stored_state.h"

#include "codec/cluster/position.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "routing/leaderless/record.h"
#include "routing/leaderless/storage/rows.h"
#include "storage/wal/wal.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::leaderless {
namespace {

constexpr model::KeyspaceId kStoredKeyspace = model::kPartitionedFirst;

class LeaderlessStoredState : public ::testing::Test {
 protected:
  struct Life {
    std::unique_ptr<sim_ports::SimExecutor> executor;
    std::unique_ptr<port::FileSystem> files;
    std::unique_ptr<wal::Wal> log;
    std::unique_ptr<port::Engine> engine;
    std::unique_ptr<Journal> journal;
    std::unique_ptr<StoredState> state;
  };

  void SetUp() override {
    restart();
    life_->journal->add({.kind = Change::Kind::definition, .keyspace = kStoredKeyspace});
  }

  // Returns false if data was lost.
  bool restart(const std::string& without = {}) {
    life_.reset();
    disk_.crash_process();
    Life& life = life_.emplace();
    life.executor = std::make_unique<sim_ports::SimExecutor>(scheduler_, clock_, 1);
    life.files = disk_.open_process();
    EXPECT_TRUE(without.empty() || life.files->remove_tree(without).has_value());
    wal::Options options;
    options.segment_bytes = options.initial_segment_bytes = 64U << 10;
    life.log = wal::Wal::open(*life.files, *life.executor, options, {}).value();
    life.engine = engine_memory::open(*life.files, *life.executor, {}).value();
    life.journal = std::make_unique<Journal>(*life.log, [] {});
    EXPECT_TRUE(life.journal->open().has_value());
    life.state = std::make_unique<StoredState>(*life.engine, *life.journal);
    return life.state->load().value();
  }

  void settle() { scheduler_.run_until(scheduler_.now() + base::Duration::seconds(1)); }

  // Every third record has a TTL.
  void write(int from, int to) {
    for (int i = from; i < to; ++i) {
      const std::string key = "key" + std::to_string(i);
      const Dot dot{++stamp_, Actor(1)};
      const std::string bytes = encode({.seen = {.latest = {dot}},
                                        .versions = {{dot, "v"}},
                                        .tallies = {},
                                        .lifetime = {dot.timestamp, stamp_ % 3 == 0 ? 77 : 0}});
      life_->journal->add({.keyspace = kStoredKeyspace,
                           .key = key,
                           .value = bytes,
                           .flips = hash_of(key, records_[key]) ^ hash_of(key, bytes),
                           .due_before = due_of(records_[key])});
      records_[key] = bytes;
    }
    life_->journal->seal();
    settle();
    ASSERT_TRUE(life_->state->write_out().has_value());
  }

  void flush() {
    life_->engine->flush([](const base::Status& done) { EXPECT_TRUE(done.has_value()); });
    settle();
  }
  void checkpoint() {
    const Ticket covered = life_->state->write_checkpoint().value();
    flush();
    life_->journal->drop_up_to(covered);
  }

  std::map<std::string, std::string> rows(RowKind kind) {
    std::map<std::string, std::string> all;
    EXPECT_TRUE(RowIterator(*life_->engine, kStoredKeyspace, kind)
                    .visit_all([&all](base::ByteView name, base::ByteView value) {
                      all.emplace(name, value);
                      return true;
                    })
                    .has_value());
    return all;
  }

  void expect_consistent(std::size_t records) {
    MerkleTree tree;
    std::map<std::string, std::string> due;
    for (const auto& [position, bytes] : rows(RowKind::record)) {
      const std::string key(codec::key_at(model::Partition::ring, position));
      EXPECT_EQ(leaf_at(position), leaf_of(key));
      EXPECT_EQ(bytes, records_[key]);
      tree.flip(leaf_of(key), hash_of(key, bytes));
      if (due_of(bytes) != 0) {
        due[big_endian(due_of(bytes), sizeof(std::uint64_t)) + key];
      }
    }
    EXPECT_EQ(rows(RowKind::record).size(), records);
    EXPECT_EQ(rows(RowKind::due), due);
    for (std::uint32_t i = 0; i < kPartitions; ++i) {
      ASSERT_EQ(life_->state->tree(kStoredKeyspace).hash(Level::partition, i),
                tree.hash(Level::partition, i));
    }
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimDisk disk_;
  std::optional<Life> life_;
  std::map<std::string, std::string> records_;
  HlcTimestamp stamp_ = 0;
};

TEST_F(LeaderlessStoredState, ReplayGoesOverRecordsThatSomebodyElseHasFlushed) {
  write(0, 50);
  checkpoint();
  write(25, 75);
  flush();
  write(50, 100);
  EXPECT_TRUE(restart());
  expect_consistent(100);
}

TEST_F(LeaderlessStoredState, WithoutItsJournalTheTreeIsMadeAnewUntilACheckpointHasIt) {
  write(0, 50);
  checkpoint();
  write(25, 75);
  flush();
  EXPECT_FALSE(restart("wal"));
  expect_consistent(75);
  write(0, 80);
  EXPECT_FALSE(restart());
  expect_consistent(80);
  checkpoint();
  EXPECT_TRUE(restart());
  expect_consistent(80);
}

TEST_F(LeaderlessStoredState, WithoutItsEngineWhatTheJournalHasStays) {
  write(0, 50);
  checkpoint();
  write(25, 75);
  EXPECT_FALSE(restart("engine"));
  expect_consistent(50);
}

TEST_F(LeaderlessStoredState, NothingIsLeftOfWhatWasDropped) {
  write(0, 50);
  checkpoint();
  write(0, 10);
  life_->journal->add({.kind = Change::Kind::drop, .keyspace = kStoredKeyspace});
  write(0, 0);
  EXPECT_TRUE(restart());
  expect_consistent(0);
  EXPECT_TRUE(rows(RowKind::tree).empty());
  EXPECT_TRUE(life_->state->definitions().empty());
}

}  // namespace
}  // namespace ostraka::leaderless
