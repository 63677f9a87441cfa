// What the steps of a transaction over shards carry: who it is, where it is decided, which keys it
// has; and what a shard answers when a key is claimed by another one.
//
// The steps are operations (operation.h). Formats: docs/formats/command.md; the protocol:
// docs/design/0017-transactions.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::codec {

// Of the bytes by which one attempt of one transaction is known.
inline constexpr std::size_t kTransactionIdBytes = 16;

// follows: which keys the command has is not known.
inline constexpr std::uint32_t kFollowsAnyKey = 1;
// stage, commit: somebody was told what the writes answer. Should one fail, for want of room in the
// entry, all of it fails with too_long.
inline constexpr std::uint32_t kResultsReturned = 1;
// claim: for one plain command. Such claims are held together, and let plain commands pass.
inline constexpr std::uint32_t kLockNonBlocking = 1;
// release; without either the claim goes, and what was staged with it.
inline constexpr std::uint32_t kResolveCommitted = 1;  // what was staged is done
inline constexpr std::uint32_t kResolveExpired = 2;    // only if it is overdue and not staged
inline constexpr std::uint32_t kShardLockEnds = 4;
// release: nobody is known to wait for its keys.
inline constexpr std::uint32_t kResolveDeferrable = 8;
// forget: the record is that of a witness.
inline constexpr std::uint32_t kParticipantRecord = 1;
// seal: the keys stay when it is committed. The last seal of a transaction counts.
inline constexpr std::uint32_t kShardLockKeepsKeys = 16;
// `number` of a scan or count in a transaction: it is no step of a walk, but wants all keys at
// once.
inline constexpr std::int64_t kAllKeysAtOnce = 1'000'000;

// Claims that were not made again for so long, by log time, may be taken away. Shorter: the keys of
// a node that died are free sooner, and a transaction that is only slow has to begin again.
inline constexpr std::int64_t kLockLeaseMs = 1000;
// The same of a seal, which may wait for such a claim, and for thousands of shards.
inline constexpr std::int64_t kShardLockLeaseMs = 5000;

// A key with its keyspace. Their order is that in which keys are claimed.
struct QualifiedKey {
  model::KeyspaceId keyspace;
  std::string key;
  friend auto operator<=>(const QualifiedKey&, const QualifiedKey&) = default;
};

void append_qualified_key(std::string& list, model::KeyspaceId keyspace, base::ByteView key);
// Errors: malformed.
[[nodiscard]] base::Result<std::vector<QualifiedKey>> decode_qualified_keys(base::ByteView list);

struct TxnMeta {
  std::string id;
  // The shard that has this key decides, and keeps the record of it.
  QualifiedKey primary_key;
  // It cannot commit later, by the log time there: so the record of an abort may go then.
  std::int64_t expiry_ms = 0;
  // It has whole shards, by positions in them, where others have keys.
  bool locks_shards = false;
  // Of one that is staged everywhere at the same time: a key of each part, in the anchor's
  // keyspace. It has committed when all are staged, and each is the anchor of its part.
  std::vector<std::string> participant_keys = {};
};
// The keys at which it may have a record.
[[nodiscard]] inline std::span<const std::string> record_keys_of(const TxnMeta& name) {
  return name.participant_keys.empty() ? std::span(&name.primary_key.key, 1)
                                       : std::span(name.participant_keys);
}
[[nodiscard]] std::string encode_txn_meta(const TxnMeta& name);
// Errors: malformed.
[[nodiscard]] base::Result<TxnMeta> decode_txn_meta(base::ByteView encoded);

// The detail of Failure::locked.
struct LockConflict {
  std::uint64_t refusals = 0;           // how many commands the shard has turned away so far
  std::uint64_t version = 0;            // the shard's newest: for scan_horizon
  bool is_pipelined_successor = false;  // it has met no claim itself
  std::string key;                      // that was claimed
};
void write_lock_conflict(const LockConflict& refusal, ResultWriter& out);
// None when the results are something else.
[[nodiscard]] std::optional<LockConflict> read_lock_conflict(base::ByteView results);

// What key_version says of a key with this stamp.
[[nodiscard]] constexpr std::int64_t key_version_from(std::int64_t read_version) {
  return read_version > 0 ? read_version : 0;
}

// Of what is about transactions, and not about values.
[[nodiscard]] constexpr bool is_txn_step(OpCode code) {
  return (code >= OpCode::follows && code <= OpCode::scan_horizon) ||
         (code >= OpCode::lock && code <= OpCode::shard_lock);
}
// Of what any shard can do.
[[nodiscard]] constexpr bool has_no_key(OpCode code) {
  return code == OpCode::log_time || code == OpCode::touch || code == OpCode::follows ||
         code == OpCode::scan_horizon || code == OpCode::prepare || code == OpCode::as_of;
}
// Of what is about a shard as a whole, which a position names.
[[nodiscard]] constexpr bool is_shard_operation(OpCode code) {
  return (code >= OpCode::mvcc_status && code <= OpCode::export_chunks) ||
         (code >= OpCode::retain_history && code <= OpCode::set_fence) ||
         code == OpCode::shard_lock;
}
// Of what goes over keys that it does not name.
[[nodiscard]] constexpr bool is_range_operation(OpCode code) {
  return code == OpCode::scan || code == OpCode::scan_reverse || code == OpCode::count ||
         code == OpCode::random_key || code == OpCode::flush_keyspace ||
         code == OpCode::swap_keyspaces || is_shard_operation(code);
}
[[nodiscard]] constexpr bool is_read_set_check(OpCode code) {
  return code == OpCode::check_version || code == OpCode::check_element ||
         code == OpCode::set_if_absent_all || code == OpCode::check_keys;
}
// Flag of check_keys: only how many there are.
inline constexpr std::uint32_t kCheckCount = 4;
[[nodiscard]] std::uint64_t key_check_hash(const Operation& check, base::ByteView key);
// Its result and its effect do not depend on what is there, nor on the time.
[[nodiscard]] constexpr bool is_blind_write(const Operation& operation) {
  return (operation.code == OpCode::set && operation.flags == 0 && operation.expiry_ms == 0) ||
         operation.code == OpCode::put_value;
}
// Whether the command changes claims or decisions, judged by its first operation.
[[nodiscard]] bool changes_locks(base::ByteView command);
// Whether it may wait a moment for other commands to share a write with, judged in the same way.
[[nodiscard]] bool is_low_priority(base::ByteView command);

// Views point into `command`. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<std::vector<Operation>> operations_of(base::ByteView command);
[[nodiscard]] std::string command_of(std::span<const Operation> operations);
// `first`, and then the operations of `command`, which must be well formed.
[[nodiscard]] std::string with_first(const Operation& first, base::ByteView command);

}  // namespace ostraka::codec
