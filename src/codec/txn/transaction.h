// What the steps of a cross-shard transaction carry (its identifier, primary key and key lists),
// the lock conflict reply, and the classification of op codes for transactions.
//
// The steps are in steps.h. Format: docs/formats/command.md. Protocol: docs/design/0017. Threads:
// pure functions.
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

// The size of the identifier of one transaction attempt.
inline constexpr std::size_t kTransactionIdBytes = 16;

// follows: the command's keys are unknown.
inline constexpr std::uint32_t kFollowsAnyKey = 1;
// prepare, commit: the caller has already seen the results of the writes. If a write then fails for
// lack of space in the entry, the whole step fails with too_long.
inline constexpr std::uint32_t kResultsReturned = 1;
// lock: for a single plain command. Such locks are shared, and let other plain commands pass.
inline constexpr std::uint32_t kLockNonBlocking = 1;
// Flags of resolve. With neither of the first two, the lock and its write intent are dropped.
inline constexpr std::uint32_t kResolveCommitted = 1;  // applies the write intent
inline constexpr std::uint32_t kResolveExpired = 2;    // only an expired lock without an intent
inline constexpr std::uint32_t kShardLockEnds = 4;
// resolve: no command is known to wait for the keys, so the entry may be delayed.
inline constexpr std::uint32_t kResolveDeferrable = 8;
// forget: the record belongs to a participant key of a parallel commit.
inline constexpr std::uint32_t kParticipantRecord = 1;
// shard_lock: the commit does not flush the shard. The transaction's last lock request decides.
inline constexpr std::uint32_t kShardLockKeepsKeys = 16;
// The `number` of a scan or count in a transaction that wants all keys at once instead of a page.
inline constexpr std::int64_t kAllKeysAtOnce = 1'000'000;

// A lock that is not renewed within this log time may be removed. A shorter lease frees the keys of
// a failed node sooner, but forces more slow transactions to retry.
inline constexpr std::int64_t kLockLeaseMs = 1000;
// The same for a shard lock, which may have to wait for such a lock and for thousands of shards.
inline constexpr std::int64_t kShardLockLeaseMs = 5000;

// A key with its keyspace. Keys are locked in this sort order.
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
  // The shard with this key decides the outcome and keeps the transaction record.
  QualifiedKey primary_key;
  // The commit deadline, in that shard's log time. An abort record may be removed afterwards.
  std::int64_t expiry_ms = 0;
  // The transaction locks whole shards, and its key lists contain positions in those shards.
  bool locks_shards = false;
  // For a parallel commit: one key of each part, all in the primary key's keyspace. The transaction
  // is committed when all are prepared, and each is the primary key of its part.
  std::vector<std::string> participant_keys = {};
};
// The keys at which the transaction may have a record.
[[nodiscard]] inline std::span<const std::string> record_keys_of(const TxnMeta& name) {
  return name.participant_keys.empty() ? std::span(&name.primary_key.key, 1)
                                       : std::span(name.participant_keys);
}
[[nodiscard]] std::string encode_txn_meta(const TxnMeta& name);
// Errors: malformed.
[[nodiscard]] base::Result<TxnMeta> decode_txn_meta(base::ByteView encoded);

// The detail of Failure::locked.
struct LockConflict {
  std::uint64_t refusals = 0;           // the number of commands that the shard has refused so far
  std::uint64_t version = 0;            // the shard's latest version, for scan_horizon
  bool is_pipelined_successor = false;  // refused only because an earlier command was
  std::string key;                      // the locked key
};
void write_lock_conflict(const LockConflict& refusal, ResultWriter& out);
// nullopt if the results are not a lock conflict.
[[nodiscard]] std::optional<LockConflict> read_lock_conflict(base::ByteView results);

// Converts a result of key_read_version to the result that key_version would give.
[[nodiscard]] constexpr std::int64_t key_version_from(std::int64_t read_version) {
  return read_version > 0 ? read_version : 0;
}

// Whether the operation concerns transactions rather than values.
[[nodiscard]] constexpr bool is_txn_step(OpCode code) {
  return (code >= OpCode::follows && code <= OpCode::scan_horizon) ||
         (code >= OpCode::lock && code <= OpCode::shard_lock);
}
// Whether any shard can execute the operation.
[[nodiscard]] constexpr bool has_no_key(OpCode code) {
  return code == OpCode::log_time || code == OpCode::touch || code == OpCode::follows ||
         code == OpCode::scan_horizon || code == OpCode::prepare || code == OpCode::as_of ||
         code == OpCode::store_failure;
}
[[nodiscard]] constexpr bool is_change_log_operation(OpCode code) {
  return code == OpCode::change_log_status || code == OpCode::read_changes ||
         code == OpCode::close_timestamp || code == OpCode::retain_changes;
}
[[nodiscard]] constexpr bool is_cache_step(OpCode code) {
  return code == OpCode::cache_status || code == OpCode::set_cache_limit ||
         code == OpCode::set_cache_full;
}
// Whether the operation concerns a whole shard, which it addresses by a position.
[[nodiscard]] constexpr bool is_shard_operation(OpCode code) {
  return (code >= OpCode::mvcc_status && code <= OpCode::export_chunks) ||
         (code >= OpCode::retain_history && code <= OpCode::set_fence) ||
         code == OpCode::shard_lock || is_change_log_operation(code) ||
         code == OpCode::export_changes || code == OpCode::set_standby_fence ||
         code == OpCode::scan_cells || is_cache_step(code);
}
// Whether only a multi-leader keyspace has the operation.
[[nodiscard]] constexpr bool is_cell_operation(OpCode code) {
  return code == OpCode::scan_cells || code == OpCode::conflicts_of ||
         (code >= OpCode::merge_cells && code <= OpCode::resolve_conflicts);
}
// Whether the operation covers keys that it does not name.
[[nodiscard]] constexpr bool is_range_operation(OpCode code) {
  return code == OpCode::scan || code == OpCode::scan_reverse || code == OpCode::count ||
         code == OpCode::random_key || code == OpCode::flush_keyspace ||
         code == OpCode::swap_keyspaces || is_shard_operation(code);
}
[[nodiscard]] constexpr bool is_read_set_check(OpCode code) {
  return code == OpCode::check_version || code == OpCode::check_element ||
         code == OpCode::set_if_absent_all || code == OpCode::check_keys;
}
// Flag of check_keys: compares only the number of keys.
inline constexpr std::uint32_t kCheckCount = 4;
[[nodiscard]] std::uint64_t key_check_hash(const Operation& check, base::ByteView key);
// Whether the result and the effect are independent of the current value and of the time.
[[nodiscard]] constexpr bool is_blind_write(const Operation& operation) {
  return (operation.code == OpCode::set && operation.flags == 0 && operation.expiry_ms == 0) ||
         operation.code == OpCode::put_value;
}
// Whether the command changes locks or transaction records, judging by its first operation.
[[nodiscard]] bool changes_locks(base::ByteView command);
// Whether the command may wait briefly to share a log write, judging by its first operation.
[[nodiscard]] bool is_low_priority(base::ByteView command);

// The views point into `command`. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<std::vector<Operation>> operations_of(base::ByteView command);
[[nodiscard]] std::string command_of(std::span<const Operation> operations);
// Prepends `first` to the operations of `command`, which must be well-formed.
[[nodiscard]] std::string with_first(const Operation& first, base::ByteView command);

}  // namespace ostraka::codec
