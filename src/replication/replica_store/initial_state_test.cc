// Tests of the initial state of a keyspace shard's first replicas.
#include "codec/log/entry.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "replication/replica_store/recovery/recovery.h"

#include <gtest/gtest.h>

#include <memory>
#include <utility>

namespace ostraka::store {
namespace {

constexpr model::ShardId kShard{2};
constexpr model::ShardId kChild{3};

struct World {
  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  sim_ports::SimDisk disk;
  std::unique_ptr<port::FileSystem> files = disk.open_process();
  std::unique_ptr<port::Engine> engine = *engine_memory::open(*files, executor, {});
  kv::StateMachine state{kShard, *engine, {}, {.learns_bounds = true}};
};

// The log as stored before the first checkpoint.
port::RecoveredLog log_of(const port::LogWrite& write) {
  port::RecoveredLog log;
  log.entries = write.entries;
  log.hard_state = *write.hard_state;
  return log;
}

port::LogEntry entry_of(std::uint64_t index, codec::EntryType type, const std::string& body) {
  std::string payload;
  codec::EntryBuilder builder(payload);
  builder.begin({.type = type});
  builder.add_command(body);
  builder.finish();
  port::LogEntry entry;
  entry.meta = {.index = model::LogIndex(index), .term = model::Term(1)};
  entry.payload = base::Buffer::take(std::move(payload));
  return entry;
}

port::LogEntry entry_of(std::uint64_t index, const codec::ShardMerge& merge) {
  std::string body;
  codec::encode_merge(merge, body);
  return entry_of(index, codec::EntryType::merge_shards, body);
}

port::LogEntry entry_of(std::uint64_t index, const codec::ShardSplit& split) {
  std::string body;
  codec::encode_split(split, body);
  return entry_of(index, codec::EntryType::split_shard, body);
}

TEST(Bootstrap, NobodyGetsTheFirstEntriesOfAKeyspaceShardFromItsLog) {
  const model::ShardBounds bounds{.keyspace = model::kPartitionedFirst, .lower = {}, .upper = "m"};
  auto initial = std::make_shared<model::Configuration>();
  initial->voters = {{.id = model::NodeId(1), .incarnation = {}, .name = {}, .peer_address = {}}};
  World first;
  ASSERT_TRUE(first.state.load().has_value());
  auto begun = recover({}, {}, initial, false, bounds);
  ASSERT_TRUE(begun.has_value() && begun->first_write.has_value());
  const port::RecoveredLog log = log_of(*begun->first_write);
  ASSERT_TRUE(bootstrap_shard(first.state, *begun).has_value());

  World again;  // after a crash
  ASSERT_TRUE(again.state.load().has_value());
  auto found = recover({}, log, nullptr);
  ASSERT_TRUE(found.has_value());
  ASSERT_TRUE(bootstrap_shard(again.state, *found).has_value());

  for (const auto& [world, recovery] : {std::pair(&first, &*begun), std::pair(&again, &*found)}) {
    EXPECT_EQ(world->state.bounds(), bounds);
    EXPECT_EQ(world->state.applied(), kBootstrapIndex);
    EXPECT_EQ(recovery->recovered.applied, kBootstrapIndex);
    EXPECT_EQ(recovery->recovered.snapshot.index, kBootstrapIndex);
    EXPECT_EQ(recovery->recovered.snapshot.configuration->voters, initial->voters);
    EXPECT_TRUE(recovery->recovered.entries.empty());
    EXPECT_TRUE(recovery->unapplied.empty());
  }
}

// The leader may have only a snapshot from after the split.
TEST(Bootstrap, WhatWasSplitOffBeginsAgainWithoutTheLeader) {
  auto initial = std::make_shared<model::Configuration>();
  initial->voters = {{.id = model::NodeId(1), .incarnation = {}, .name = {}, .peer_address = {}}};
  const auto begun =
      recover({}, {}, initial, false,
              model::ShardBounds{.keyspace = model::kPartitionedFirst, .lower = {}, .upper = {}});
  port::RecoveredLog log = log_of(*begun->first_write);
  // The split request was repeated, and the second entry is not committed.
  log.entries.push_back(entry_of(3, codec::ShardSplit{.child = kChild, .at = "m"}));
  log.entries.push_back(entry_of(4, codec::ShardSplit{.child = kChild, .at = "m"}));

  for (const bool has_log : {false, true}) {
    World world;
    ASSERT_TRUE(world.state.load().has_value());
    auto found = recover({}, log, nullptr);
    ASSERT_TRUE(bootstrap_shard(world.state, *found).has_value());
    const auto children =
        apply_splits(world.state, *found, [has_log](model::ShardId) { return has_log; });
    ASSERT_TRUE(children.has_value());
    EXPECT_EQ(*children, std::vector<model::ShardId>(has_log ? 1 : 0, kChild));
    EXPECT_EQ(world.state.bounds()->upper, has_log ? "m" : "");
    EXPECT_EQ(found->recovered.applied, model::LogIndex(has_log ? 3 : 2));
    EXPECT_EQ(found->unapplied.size(), has_log ? 1U : 2U);
  }
}

// An aborted merge blocks nothing. A merge that must be replayed has to wait for the right shard,
// which is opened later.
TEST(Bootstrap, AShardThatWasSplitOffBeginsAgainAfterACompletedMerge) {
  auto initial = std::make_shared<model::Configuration>();
  initial->voters = {{.id = model::NodeId(1), .incarnation = {}, .name = {}, .peer_address = {}}};
  const model::ShardBounds bounds{
      .keyspace = model::kPartitionedFirst, .lower = "b", .upper = "t", .epoch = model::Epoch(1)};
  const auto begun = recover({}, {}, initial, false, bounds);
  codec::ShardMerge absorb{.step = codec::MergeStep::absorb,
                           .other = model::ShardId(9),
                           .epoch = model::Epoch(1),
                           .frozen_at = model::LogIndex(7),
                           .configuration = model::LogIndex(1),
                           .bounds = bounds};
  absorb.bounds.lower = "t";
  absorb.bounds.upper = "w";
  for (const bool is_due : {false, true}) {
    SCOPED_TRACE(is_due);
    port::RecoveredLog log = log_of(*begun->first_write);
    const model::LogIndex freeze(3);
    log.entries.push_back(
        entry_of(3, {.step = codec::MergeStep::freeze, .other = model::ShardId(8)}));
    log.entries.push_back(entry_of(
        4, {.step = codec::MergeStep::thaw, .other = model::ShardId(8), .frozen_at = freeze}));
    absorb.epoch = model::Epoch(is_due ? 2 : 1);  // unfreezing has raised it
    log.entries.push_back(entry_of(5, absorb));
    log.entries.push_back(entry_of(6, codec::ShardSplit{.child = kChild, .at = "m"}));
    World world;
    ASSERT_TRUE(world.state.load().has_value());
    auto found = recover({}, log, nullptr);
    ASSERT_TRUE(bootstrap_shard(world.state, *found).has_value());
    const auto children = apply_splits(world.state, *found, [](model::ShardId) { return true; });
    ASSERT_TRUE(children.has_value()) << children.error().to_string();
    EXPECT_EQ(children->size(), is_due ? 0U : 1U);
    EXPECT_EQ(found->recovered.applied, model::LogIndex(is_due ? 4 : 6));
    EXPECT_EQ(found->unapplied.size(), is_due ? 2U : 0U);
    EXPECT_EQ(world.state.bounds()->upper, is_due ? "t" : "m");
  }
}

TEST(Bootstrap, ANewcomerBeginsWithNothing) {
  World world;
  ASSERT_TRUE(world.state.load().has_value());
  auto begun = recover({}, {}, nullptr);
  ASSERT_TRUE(begun.has_value());
  ASSERT_TRUE(bootstrap_shard(world.state, *begun).has_value());
  EXPECT_TRUE(begun->recovered.snapshot.index.is_none());
  EXPECT_TRUE(world.state.applied().is_none());
}

}  // namespace
}  // namespace ostraka::store
