// The steps of a cross-shard transaction as typed messages, and the replies to them.
//
// In a log and on the wire each step is a codec::Operation, which encode() builds. decode()
// requires the step's op code and ignores fields that the step does not use; the shard validates
// the values. Views point into the operation or into the caller's memory.
//
// `id` identifies one attempt (kTransactionIdBytes); `name` is an encoded TxnMeta.
// Formats: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>

namespace ostraka::codec {

// Joins the lock queue of a key, or renews the lock.
struct LockStep {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};
  base::ByteView id = {};
  std::int64_t rank = 0;  // lower ranks go first
  bool is_non_blocking =
      false;  // for a plain command: blocks transactions, but no other plain command

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::lock,
            .keyspace = keyspace,
            .flags = is_non_blocking ? kLockNonBlocking : 0,
            .number = rank,
            .key = key,
            .value = id};
  }
  [[nodiscard]] static LockStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .key = step.key,
            .id = step.value,
            .rank = step.number,
            .is_non_blocking = (step.flags & kLockNonBlocking) != 0};
  }
};

// Turns the operations that follow it into write intents. Reply: `ok`, a PrepareTimestamp, and the
// results of the operations.
struct PrepareStep {
  model::KeyspaceId keyspace = {};
  base::ByteView name = {};
  // Parallel commit only (append_qualified_key): the keys in all shards. A part other than the
  // first may list just its participant key.
  base::ByteView all_keys = {};
  std::int64_t extra_lease_ms = 0;
  bool results_were_seen = false;  // kResultsReturned

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::prepare,
            .keyspace = keyspace,
            .flags = results_were_seen ? kResultsReturned : 0,
            .number = extra_lease_ms,
            .key2 = name,
            .value = all_keys};
  }
  [[nodiscard]] static PrepareStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .name = step.key2,
            .all_keys = step.value,
            .extra_lease_ms = step.number,
            .results_were_seen = (step.flags & kResultsReturned) != 0};
  }
};

// Applies the operations that follow it and writes the transaction record, in one log entry. Reply:
// `ok`, the commit timestamp, and the results of the operations.
struct CommitStep {
  model::KeyspaceId keyspace = {};
  base::ByteView primary_key = {};
  base::ByteView name = {};
  base::ByteView prepared_keys = {};  // append_qualified_key; if empty, no record is written
  Timestamp latest_prepare = 0;       // 0: no shard has prepared
  Timestamp earliest_prepare = 0;
  bool needs_timestamp = false;    // a prepared shard retains old versions
  bool results_were_seen = false;  // kResultsReturned

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::commit,
            .keyspace = keyspace,
            .flags = (needs_timestamp ? kNeedsTimestamp : 0) |
                     (results_were_seen ? kResultsReturned : 0),
            .number = latest_prepare,
            .number2 = earliest_prepare,
            .key = primary_key,
            .key2 = name,
            .value = prepared_keys};
  }
  [[nodiscard]] static CommitStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .primary_key = step.key,
            .name = step.key2,
            .prepared_keys = step.value,
            .latest_prepare = step.number,
            .earliest_prepare = step.number2,
            .needs_timestamp = (step.flags & kNeedsTimestamp) != 0,
            .results_were_seen = (step.flags & kResultsReturned) != 0};
  }
};

// How a lock ends. The default aborts: the lock and its write intent are dropped.
struct Resolution {
  bool commits = false;
  bool only_if_expired = false;  // drops the lock only if its lease ran out and it has no intent
  bool may_be_delayed = false;   // the entry may wait briefly to share a log write
  Timestamp timestamp = 0;       // of the commit

  [[nodiscard]] std::uint32_t flags() const {
    return (commits ? kResolveCommitted : 0) | (only_if_expired ? kResolveExpired : 0) |
           (may_be_delayed ? kResolveDeferrable : 0);
  }
  [[nodiscard]] static Resolution decode(const Operation& step) {
    return {.commits = (step.flags & kResolveCommitted) != 0,
            .only_if_expired = (step.flags & kResolveExpired) != 0,
            .may_be_delayed = (step.flags & kResolveDeferrable) != 0,
            .timestamp = step.number};
  }
};

// Ends the lock on one key, and applies or drops its write intent. Idempotent.
struct ResolveStep {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};
  base::ByteView id = {};
  Resolution resolution = {};

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::resolve,
            .keyspace = keyspace,
            .flags = resolution.flags(),
            .number = resolution.timestamp,
            .key = key,
            .value = id};
  }
  [[nodiscard]] static ResolveStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .key = step.key,
            .id = step.value,
            .resolution = Resolution::decode(step)};
  }
};

// Asks for the status of a transaction, and aborts it if it is neither committed nor prepared at
// this key. Reply: a StatusReply.
struct CheckStatusStep {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};  // the primary key, or a participant key of a parallel commit
  base::ByteView name = {};

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::check_status, .keyspace = keyspace, .key = key, .key2 = name};
  }
  [[nodiscard]] static CheckStatusStep decode(const Operation& step) {
    return {.keyspace = step.keyspace, .key = step.key, .name = step.key2};
  }
};

// Removes a transaction record. An abort record stays until the transaction's commit deadline.
struct ForgetStep {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};  // as in CheckStatusStep
  base::ByteView id = {};
  bool is_parallel_commit = false;  // each participant key has its own record

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::forget,
            .keyspace = keyspace,
            .flags = is_parallel_commit ? kParticipantRecord : 0,
            .key = key,
            .value = id};
  }
  [[nodiscard]] static ForgetStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .key = step.key,
            .id = step.value,
            .is_parallel_commit = (step.flags & kParticipantRecord) != 0};
  }
};

// Locks the whole shard that contains `position`. Reply: a ShardLockReply.
struct LockShardStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  base::ByteView name = {};
  bool flushes = false;  // a commit empties the shard

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::shard_lock,
            .keyspace = keyspace,
            .flags = flushes ? 0 : kShardLockKeepsKeys,
            .key = position,
            .key2 = name};
  }
  [[nodiscard]] static LockShardStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .position = step.key,
            .name = step.key2,
            .flushes = (step.flags & kShardLockKeepsKeys) == 0};
  }
};

// Ends a shard lock and resolves the write intents under it. Without a commit the shard closes the
// resolution's timestamp. Reply: `ok`, or nil if the lock was already gone.
struct UnlockShardStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  base::ByteView name = {};
  Resolution resolution = {};

  // It shares its op code with LockShardStep.
  [[nodiscard]] static bool matches(const Operation& step) {
    return step.code == OpCode::shard_lock && (step.flags & kShardLockEnds) != 0;
  }
  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::shard_lock,
            .keyspace = keyspace,
            .flags = resolution.flags() | kShardLockEnds,
            .number = resolution.timestamp,
            .key = position,
            .key2 = name};
  }
  [[nodiscard]] static UnlockShardStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .position = step.key,
            .name = step.key2,
            .resolution = Resolution::decode(step)};
  }
};

// Makes a shard retain old versions for a reader, or close a timestamp. Reply: a MvccStatus.
struct RetainVersionsStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  base::ByteView owner = {};  // if set, this request replaces the owner's previous one
  std::int64_t duration_ms = 0;
  Timestamp retain_from = 0;      // 0: now
  Timestamp close_timestamp = 0;  // all later writes get a higher timestamp; 0: none

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::retain_history,
            .keyspace = keyspace,
            .number = duration_ms,
            .number2 = retain_from,
            .expiry_ms = close_timestamp,
            .key = position,
            .key2 = owner};
  }
};

// A shard's clock when it prepared or was locked. One integer, negative without retention.
struct PrepareTimestamp {
  Timestamp timestamp = 0;
  bool retains_versions = false;

  [[nodiscard]] std::int64_t encode() const { return retains_versions ? timestamp : -timestamp; }
  [[nodiscard]] static PrepareTimestamp decode(std::int64_t integer) {
    return {.timestamp = integer < 0 ? -integer : integer, .retains_versions = integer > 0};
  }
};

enum class TxnStatus : std::uint8_t {
  prepared,  // this participant of a parallel commit holds its write intents
  committed,
  aborted,
};

// One integer: negative if prepared, positive if committed, 0 if aborted.
struct StatusReply {
  TxnStatus status = TxnStatus::aborted;
  Timestamp timestamp = 0;  // of the prepare or the commit
};
void write_status_reply(const StatusReply& reply, ResultWriter& out);
// Nothing if the result has another form.
[[nodiscard]] std::optional<StatusReply> read_status_reply(base::ByteView result);

struct ShardLockReply {
  base::ByteView lower = {};  // the shard's bounds
  base::ByteView upper = {};
  bool is_drained = false;  // no write intent is left in the shard
  PrepareTimestamp locked_at = {};
};
void write_shard_lock_reply(const ShardLockReply& reply, ResultWriter& out);
// Nothing if the result has too few values.
[[nodiscard]] std::optional<ShardLockReply> read_shard_lock_reply(base::ByteView result);

}  // namespace ostraka::codec
