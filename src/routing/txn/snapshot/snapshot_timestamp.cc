#include "routing/txn/snapshot/snapshot_timestamp.h"

#include "base/assert.h"
#include "codec/scan/scan_page.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/locks/shard_lock.h"
#include "routing/txn/snapshot/scan_timestamp.h"
#include "routing/txn/snapshot/shard_broadcast.h"
#include "routing/txn/waits.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

// Clients are blocked meanwhile, so a shard that has lost its leader must not stall the others.
constexpr base::Duration kShardLockTimeMin = base::Duration::milliseconds(500);
constexpr base::Duration kShardLockTimePerShard = base::Duration::milliseconds(1);
// The first shard, the other shards, a wait for write intents, and the meta shard.
constexpr std::int64_t kShardLockRounds = 4;
// Below the lease of a shard lock, and below the time limit of the commands that wait for it.
constexpr base::Duration kShardLockTimeMax = base::Duration::seconds(3);

// With a fixed limit, every attempt would fail in a cluster with distant nodes or slow disks.
base::Duration shard_lock_time(base::Duration round, std::int64_t shards) {
  return std::clamp(round * kShardLockRounds, kShardLockTimeMin, kShardLockTimeMax) +
         (kShardLockTimePerShard * shards);
}

std::string describe_shard_of(const router::ShardMap& map, model::KeyspaceId keyspace) {
  if (!model::is_partitioned(keyspace)) {
    return "the home shard";
  }
  const model::KeyspaceRecord* const record = map.keyspace(keyspace);
  return record == nullptr ? "a shard" : "a shard of keyspace '" + record->name + "'";
}

// A shard whose clock is pushed forward stays at that timestamp until its log time catches up.
// Its history could not distinguish the writes of that period by time.
base::Result<codec::Timestamp> latest_allowed_timestamp(
    const router::ShardMap& map, const std::vector<codec::Operation>& operations,
    const MvccStatuses& statuses) {
  struct Clock {
    codec::Timestamp now = 0;
    model::KeyspaceId keyspace = {};
  };
  constexpr codec::Timestamp kNoBound = std::numeric_limits<codec::Timestamp>::max() / 2;
  if (codec::ChooseTimestampStep::decode(operations.front()).ignores_clock_skew) {
    return kNoBound;
  }
  Clock latest{.now = 0};
  Clock earliest{.now = kNoBound};  // among the shards that retain history
  for (std::size_t i = 0; i < operations.size(); ++i) {
    for (const codec::MvccStatus& status : statuses[i]) {
      const Clock clock{.now = status.now, .keyspace = operations[i].keyspace};
      latest = clock.now > latest.now ? clock : latest;
      earliest = status.retention_ms != 0 && clock.now < earliest.now ? clock : earliest;
    }
  }
  const codec::Timestamp timestamp_max = earliest.now + codec::kTimestampSkewMax;
  if (latest.now <= timestamp_max) {
    return timestamp_max;
  }
  const std::int64_t seconds = (latest.now - earliest.now) / codec::kTimestampsPerMs / 1000;
  return base::fail(base::ErrorCode::clocks_differ,
                    describe_shard_of(map, latest.keyspace) + " is " + std::to_string(seconds) +
                        " s ahead of " + describe_shard_of(map, earliest.keyspace) +
                        ", which keeps history");
}

// A failure caused by the short lock deadline becomes `conflict`, so that the caller retries.
std::unexpected<base::Error> locking_failure(Coordinator& coordinator, const ShardLockRequest& lock,
                                             const base::Error& error) {
  const bool is_late = coordinator.context.executor.now() >= lock.deadline;
  return is_late ? base::fail(base::ErrorCode::conflict) : std::unexpected(not_committed(error));
}

// Returns the timestamp that the meta shard has closed, or the candidate if it does not take part.
port::Task<base::Result<codec::Timestamp>> close_in_meta_shard(
    Coordinator* coordinator, std::vector<codec::Operation> operations, codec::Timestamp candidate,
    base::Instant deadline) {
  const auto unsharded =
      std::ranges::find_if_not(operations, model::is_partitioned, &codec::Operation::keyspace);
  if (unsharded == operations.end()) {
    co_return candidate;
  }
  auto step = codec::ChooseTimestampStep::decode(*unsharded);
  step.at_least = candidate;
  codec::CommandBuilder command;
  command.add(step.encode());
  OSTRAKA_CO_ASSIGN(const std::string results,
                    co_await write_to_meta_shard(*coordinator, std::move(command), deadline));
  const auto closed = codec::read_snapshot_timestamp(results);
  if (!closed.has_value()) {
    co_return base::fail(base::ErrorCode::conflict);
  }
  co_return closed->timestamp;
}

// Fails if a lock has expired: that shard may have written at the timestamp after other shards
// wrote above it.
port::Task<base::Status> close_and_unlock(Coordinator* coordinator, codec::TxnMeta name,
                                          std::vector<codec::QualifiedKey> shards,
                                          codec::Timestamp timestamp) {
  const std::string encoded_name = codec::encode_txn_meta(name);
  RoundRequest request{.deadline = coordinator->background_deadline(),
                       .is_background_cleanup = true};
  for (const codec::QualifiedKey& shard : shards) {
    const codec::UnlockShardStep step{.keyspace = shard.keyspace,
                                      .position = shard.key,
                                      .name = encoded_name,
                                      .resolution = {.timestamp = timestamp}};
    request.operations.push_back(step.encode());
  }
  const RoundOutcome outcome = co_await run_round(*coordinator, std::move(request));
  OSTRAKA_ASSERT(outcome.answers.size() == shards.size(), "the lock of every shard is checked");
  const bool was_locked = std::ranges::all_of(outcome.answers, [](const std::string& answer) {
    return answer.starts_with(static_cast<char>(codec::ValueKind::ok));
  });
  co_return was_locked ? base::Status() : base::fail(base::ErrorCode::conflict);
}

std::string snapshot_timestamp_results(codec::Timestamp timestamp, const MvccStatuses& statuses) {
  std::string results;
  codec::ResultWriter out(results);
  for (const std::vector<codec::MvccStatus>& shards : statuses) {
    OSTRAKA_ASSERT(!shards.empty(), "every keyspace has a shard");
    const codec::Timestamp since = std::ranges::max(shards, {}, &codec::MvccStatus::since).since;
    codec::write_snapshot_timestamp({.timestamp = timestamp, .since = since}, out);
  }
  return results;
}

}  // namespace

bool only_chooses_snapshot_timestamp(const std::vector<codec::Operation>& operations) {
  return !operations.empty() && std::ranges::all_of(operations, [](const codec::Operation& each) {
    return each.code == codec::OpCode::choose_snapshot_timestamp;
  });
}

port::Task<router::Answer> choose_snapshot_timestamp(Coordinator* coordinator,
                                                     std::shared_ptr<TxnAttempt> attempt,
                                                     std::vector<codec::Operation> operations) {
  if (operations.size() == 1 && codec::is_for_parallel_scan(operations.front())) {
    co_return co_await choose_scan_timestamp(coordinator, operations.front(), attempt->deadline);
  }
  ShardLockRequest lock{
      .name = make_shard_lock_meta(*coordinator, *attempt), .keyspaces = {}, .deadline = {}};
  const base::Instant started_at = coordinator->context.executor.now();

  std::vector<codec::Operation> retain;
  retain.reserve(operations.size());
  for (const codec::Operation& each : operations) {
    const auto step = codec::ChooseTimestampStep::decode(each);
    // Its fence would refuse the lock forever. The backup lists the keyspaces again.
    if (const auto* const record = coordinator->context.map().keyspace(each.keyspace);
        !step.only_renews && record != nullptr && is_hidden(*record)) {
      co_return base::fail(base::ErrorCode::not_found, "the database has moved to new shards");
    }
    retain.push_back(step.retention().encode());
  }
  OSTRAKA_CO_ASSIGN(
      const MvccStatuses statuses,
      co_await broadcast_to_shards(coordinator, std::move(retain), attempt->deadline));
  if (codec::ChooseTimestampStep::decode(operations.front()).only_renews) {
    co_return snapshot_timestamp_results(0, statuses);
  }
  OSTRAKA_CO_ASSIGN(const codec::Timestamp timestamp_max,
                    latest_allowed_timestamp(coordinator->context.map(), operations, statuses));

  std::int64_t shards = 0;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    shards += std::ssize(statuses[i]);
    if (model::is_partitioned(operations[i].keyspace)) {
      lock.keyspaces.insert(operations[i].keyspace);
    }
  }
  const base::Instant now = coordinator->context.executor.now();
  lock.deadline = std::min(attempt->deadline, now + shard_lock_time(now - started_at, shards));
  const base::Result<LockedShards> locked = co_await lock_keyspaces(coordinator, attempt, lock);
  if (!locked.has_value()) {
    co_return locking_failure(*coordinator, lock, locked.error());
  }
  const codec::Timestamp candidate = locked->timestamps.latest;
  if (candidate > timestamp_max) {  // a clock just jumped; the retry reports which
    coordinator->resolve(lock.name, locked->shards, {});
    co_return base::fail(base::ErrorCode::conflict);
  }

  const base::Result<codec::Timestamp> timestamp =
      co_await close_in_meta_shard(coordinator, operations, candidate, lock.deadline);
  if (!timestamp.has_value()) {
    coordinator->resolve(lock.name, locked->shards, {});
    co_return locking_failure(*coordinator, lock, timestamp.error());
  }
  OSTRAKA_CO_TRY(co_await close_and_unlock(coordinator, lock.name, locked->shards, *timestamp));
  co_return snapshot_timestamp_results(*timestamp, statuses);
}

}  // namespace ostraka::txn
