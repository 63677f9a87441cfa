#include "routing/txn/locks/shard_lock.h"

#include "base/assert.h"
#include "codec/txn/steps.h"
#include "routing/router/sharded/shard_scan.h"
#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/waits.h"

#include <iterator>
#include <map>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

struct HeldShardLock {
  std::string upper;
  bool is_drained = false;
  codec::PrepareTimestamp locked_at = {};
};
using HeldShardLocks = std::map<codec::QualifiedKey, HeldShardLock>;  // by lower bound

bool is_shard_locked(const HeldShardLocks& held, const codec::QualifiedKey& position) {
  const auto behind = held.upper_bound(position);
  if (behind == held.begin()) {
    return false;
  }
  const auto& [lower, shard] = *std::prev(behind);
  return lower.keyspace == position.keyspace && (shard.upper.empty() || position.key < shard.upper);
}

// The positions whose shards are not locked yet, or still have write intents.
std::set<codec::QualifiedKey> open_positions(const router::ShardMap& map,
                                             const std::set<model::KeyspaceId>& keyspaces,
                                             const HeldShardLocks& held) {
  std::set<codec::QualifiedKey> open;
  for (const model::KeyspaceId keyspace : keyspaces) {
    router::ShardScan scan(map, keyspace);
    for (auto each = held.lower_bound({.keyspace = keyspace, .key = {}});
         each != held.end() && each->first.keyspace == keyspace; ++each) {
      scan.note_end(each->second.upper);
    }
    while (scan.has_next()) {
      open.insert({.keyspace = keyspace, .key = scan.take()});
    }
  }
  std::erase_if(open, [&held](const codec::QualifiedKey& position) {
    return is_shard_locked(held, position);
  });
  for (const auto& [lower, shard] : held) {
    if (!shard.is_drained) {
      open.insert(lower);
    }
  }
  return open;
}

// One round, which adds the shards at `positions` to `held`.
port::Task<base::Status> lock_positions(Coordinator* coordinator, const ShardLockRequest* request,
                                        std::set<codec::QualifiedKey> positions,
                                        HeldShardLocks* held) {
  const std::string name = codec::encode_txn_meta(request->name);
  RoundRequest round{.deadline = request->deadline};
  for (const codec::QualifiedKey& position : positions) {
    const codec::LockShardStep step{.keyspace = position.keyspace,
                                    .position = position.key,
                                    .name = name,
                                    .flushes = request->flushed.contains(position.keyspace)};
    round.operations.push_back(step.encode());
  }
  const RoundOutcome outcome = co_await run_round(*coordinator, std::move(round));
  if (!outcome.is_complete()) {
    co_return std::unexpected(
        not_committed(outcome.error.value_or(base::Error{base::ErrorCode::conflict, {}})));
  }
  auto answer = outcome.answers.begin();
  for (const codec::QualifiedKey& position : positions) {
    const auto reply = codec::read_shard_lock_reply(*answer++);
    if (!reply.has_value()) {
      co_return base::fail(base::ErrorCode::malformed, "the answer to a seal");
    }
    (*held)[{.keyspace = position.keyspace, .key = std::string(reply->lower)}] = {
        .upper = std::string(reply->upper),
        .is_drained = reply->is_drained,
        .locked_at = reply->locked_at};
  }
  co_return {};
}

LockedShards locked_shards_of(const HeldShardLocks& held) {
  LockedShards locked;
  locked.shards.reserve(held.size());
  for (const auto& [lower, shard] : held) {
    OSTRAKA_ASSERT(shard.is_drained, "no other transaction has a write intent in a locked shard");
    locked.shards.push_back(lower);
    locked.timestamps.note(shard.locked_at);
  }
  return locked;
}

}  // namespace

codec::TxnMeta make_shard_lock_meta(Coordinator& coordinator, const TxnAttempt& attempt) {
  return {.id = attempt.id,
          .primary_key = {.keyspace = model::KeyspaceId(1), .key = {}},
          .expiry_ms = coordinator.commit_deadline_ms(),
          .locks_shards = true};
}

port::Task<base::Result<LockedShards>> lock_keyspaces(Coordinator* coordinator,
                                                      std::shared_ptr<TxnAttempt> attempt,
                                                      ShardLockRequest request) {
  OSTRAKA_ASSERT(request.name.locks_shards, "resolving the transaction unlocks its shards");
  HeldShardLocks held;
  std::set<codec::QualifiedKey> asked;  // a shard may be locked without having replied
  const auto unlock_and_fail = [&](const base::Error& error) {
    coordinator->resolve(request.name, {asked.begin(), asked.end()}, {});
    return std::unexpected(error);
  };
  for (unsigned pauses = 0;;) {
    if (const auto reason = coordinator->async_calls.abort_reason(request.deadline)) {
      co_return unlock_and_fail(*reason);
    }
    if (attempt->is_abandoned) {
      co_return unlock_and_fail({base::ErrorCode::cancelled, {}});
    }
    std::set<codec::QualifiedKey> open =
        open_positions(coordinator->context.map(), request.keyspaces, held);
    if (open.empty()) {
      co_return locked_shards_of(held);
    }
    // Locks the first shard alone, so that two competing transactions do not each get some shards.
    if (held.empty()) {
      open.erase(std::next(open.begin()), open.end());
    }
    asked.insert(open.begin(), open.end());
    const std::size_t held_before = held.size();
    const base::Status locked =
        co_await lock_positions(coordinator, &request, std::move(open), &held);
    if (!locked.has_value()) {
      co_return unlock_and_fail(locked.error());
    }
    if (held.size() == held_before &&
        !open_positions(coordinator->context.map(), request.keyspaces, held).empty()) {
      co_await back_off(*coordinator, pauses++);
    }
  }
}

}  // namespace ostraka::txn
