// Shared helpers of the MVCC tests.
#pragma once

#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing::mvcc {

inline constexpr model::KeyspaceId kInPieces = model::kPartitionedFirst;
inline constexpr std::int64_t kHourMs = 3'600'000;

inline std::unique_ptr<Replica> open_shard(World& world, std::uint64_t id) {
  return std::make_unique<Replica>(
      world, model::ShardId(id), SessionLimits(),
      StateMachineOptions{.learns_bounds = id != 1, .write_behind_bytes = 1U << 20});
}

inline model::ShardBounds all_keys() {
  return {.keyspace = kInPieces, .partition = model::Partition::range, .lower = {}, .upper = {}};
}

// Builds a shard-level operation.
inline Operation about(Replica& shard, OpCode code) {
  const auto& bounds = shard.machine().bounds();
  return {.code = code,
          .keyspace = bounds.has_value() ? bounds->keyspace : kSpace,
          .key = bounds.has_value() ? base::ByteView(bounds->lower) : base::ByteView()};
}

inline void set_retention(Replica& shard, std::int64_t ms) {
  Operation keep = about(shard, OpCode::retain_history);
  keep.flags = codec::kRetainByPolicy;
  keep.number = ms;
  shard.run(keep);
}

inline std::string close(Replica& shard, codec::Timestamp timestamp, std::uint32_t flags = 0) {
  Operation keep = about(shard, OpCode::retain_history);
  keep.flags = flags;
  keep.expiry_ms = timestamp;
  return shard.run(keep);
}

inline std::string results_of(Replica& shard, const std::vector<Operation>& operations) {
  std::string results;
  const base::Status status = shard.machine().read(codec::command_of(operations), results);
  EXPECT_TRUE(status.has_value()) << status.error().to_string();
  return results;
}

inline codec::MvccStatus status_of(Replica& shard) {
  return codec::read_mvcc_status(results_of(shard, {about(shard, OpCode::mvcc_status)})).value();
}

// Without the `ok` of as_of.
inline std::string read_as_of(Replica& shard, codec::Timestamp timestamp,
                              const Operation& operation) {
  const std::string results = results_of(
      shard,
      {{.code = OpCode::as_of, .keyspace = operation.keyspace, .number = timestamp}, operation});
  return results.starts_with(static_cast<char>(codec::ValueKind::ok)) ? results.substr(1) : results;
}

inline void collect_all(Replica& shard) {
  ASSERT_TRUE(shard.machine().write_out().has_value());
  // The sweep for orphaned collections pauses for up to this many calls.
  for (int calls = 0; shard.machine().collect_garbage(1000) || calls < 1300; ++calls) {
  }
}

inline std::size_t rows_in_history(World& world) {
  std::size_t rows = 0;
  const auto it =
      world.engine().iterate({.family = port::Family::history, .lower = {}, .upper = {}});
  for (it->seek_first(); it->valid(); it->next()) {
    ++rows;
  }
  return rows;
}

// Retries apply while it is busy, as a replica does. Returns the number of retries.
inline int run_patiently(Replica& shard, const Operation& operation) {
  shard.append({}, {command({operation})});
  shard.told.is_patient = true;
  int busy = 0;
  while (!shard.machine().apply({&shard.log().back(), 1}, shard.told).has_value() && busy < 1000) {
    ++busy;
  }
  shard.told.is_patient = false;
  return busy;
}

inline int flush_piece(Replica& shard, codec::Timestamp timestamp) {
  const std::string name =
      codec::encode_txn_meta({.id = std::string(codec::kTransactionIdBytes, 'f'),
                              .primary_key = {kSpace, {}},
                              .locks_shards = true});
  Operation shard_lock = about(shard, OpCode::shard_lock);
  shard_lock.key2 = name;
  shard.run(shard_lock);
  shard_lock.flags = codec::kShardLockEnds | codec::kResolveCommitted;
  shard_lock.number = timestamp;
  return run_patiently(shard, shard_lock);
}

inline void split_off(World& world, Replica& parent, std::unique_ptr<Replica>& child,
                      std::uint64_t id, const std::string& at) {
  parent.split(model::ShardId(id), at);
  ASSERT_TRUE(parent.machine().write_out().has_value());
  child = open_shard(world, id);
  child->now_ms = parent.now_ms;
}

inline void merge_into(Replica& left, std::uint64_t left_id, Replica& right,
                       std::uint64_t right_id) {
  const model::Epoch epoch = left.machine().bounds()->epoch;
  right.merge({.step = codec::MergeStep::freeze, .other = model::ShardId(left_id), .epoch = epoch});
  const StateMachine& frozen = right.machine();
  left.told.others[model::ShardId(right_id)] = &right.machine();
  left.merge({.step = codec::MergeStep::absorb,
              .other = model::ShardId(right_id),
              .epoch = epoch,
              .frozen_at = frozen.freeze()->at,
              .bounds = *frozen.bounds(),
              .log_time = frozen.log_time(),
              .version = frozen.newest_version()});
}

}  // namespace ostraka::kv::testing::mvcc
