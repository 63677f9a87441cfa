// All op codes. Each comment lists the fields of codec::Operation (operation.h) that the operation
// uses and, after "->", its result. Formats: docs/formats/command.md.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// The numbers are stored in logs, and are never reused or reordered. Reads are 1-99, writes from
// 100.
enum class OpCode : std::uint8_t {
  // Reads
  get = 1,            // key -> bytes | nil
  exists = 2,         // key -> integer 0/1
  string_length = 3,  // key -> integer
  get_range = 4,      // key, number = start, number2 = end (as in Redis) -> bytes
  expiry_of = 5,      // key -> integer: expiry in ms since 1970; -2 absent, -1 no TTL
  key_version = 6,    // key -> integer: version of the last write, 0 when absent (WATCH)
  // Scan bounds are positions (codec/cluster/position.h), which equal keys in unsharded keyspaces.
  // key = start (inclusive), key2 = end (exclusive; empty = keyspace end), number = max keys
  // examined, value = glob pattern or empty, kScanWithValues -> array [next position or nil, array
  // of keys (and values)]
  scan = 7,
  // key = resume position, empty at first; key2 = end as in scan, only in sharded keyspaces ->
  // integer: live keys; array [next position, integer] if more keys remain here or in the next
  // shard
  count = 8,
  random_key = 9,     // number = a random 64-bit number -> bytes | nil
  scan_reverse = 10,  // like scan, from key2 (exclusive) down to key (inclusive)
  log_time = 11,      // -> integer: the log time in ms at which reads are evaluated
  type_of = 12,       // key -> integer: DataType; nil when absent
  // Collections (codec/types/collection.h). The low bits of `flags` are the DataType, and `value`
  // is a list. A key of another type fails with wrong_type.
  encoding_of = 13,    // key -> bytes: the Redis encoding name; nil if not a collection
  element_count = 14,  // key -> integer
  element_get = 15,    // key, value = names -> array; kElementSingle: one value, no array
  element_all = 16,    // key, flags kElementNames, kElementValues -> array
  // key, number = cursor (0: start), number2 = elements to examine, key2 = pattern,
  // kElementMatching -> array [next cursor (0: end), array]
  element_scan = 17,
  // key, number = count (negative: with repetitions), number2 = a random number -> array;
  // kElementSingle: one element, or nil
  element_random = 18,
  // key, value = more keys, kCombine*, number = limit (0: all) -> array; kCombineCount: integer
  set_combine = 19,
  // key, number = elements to sample (0: the maximum) -> integer: approximate bytes of key and
  // value | nil
  memory_of = 20,
  field_expiries = 21,  // key, value = names, flags of field_expiry.h -> array of integers
  // Lists. Indexes are as in Redis: from 0, and negative from the end.
  list_range = 30,  // key, number = start, number2 = end -> array
  list_index = 31,  // key, number -> bytes | nil
  // key, value, number = first match to return (negative: from the end), number2 = count (0: all),
  // key2 = items to examine, in decimal -> array of indexes; kElementSingle: one index, or nil
  list_find = 32,
  // Sorted sets (codec/types/score.h). For ranges see kSorted* in codec/types/collection.h.
  // key, value = bounds, number, number2, flags -> array; without kElementNames: integer
  sorted_range = 40,
  sorted_rank = 41,  // key, key2 = member, flag kSortedReverse -> integer | nil
  // Like set_combine, for sorted sets and sets; key2 = one weight per key, or empty
  sorted_combine = 42,
  // Streams (codec/types/stream.h). An entry is an array [id as text, array of fields and values].
  // key, key2 = first and last id, number = count (0: all, negative: nil), kStreamReverse -> array
  // of entries
  stream_range = 50,
  // key, value = more keys, key2 = a StreamStart per key, number = count per key (0: all) -> nil |
  // array [key, array of entries, ...]
  stream_read = 51,
  // Dry run of stream_read or, with kStreamOfGroup, of stream_read_group -> array [integer: whether
  // it would find entries, a StreamStart per key to wait with]
  stream_peek = 52,
  // key, value = a StreamStart, number = limit -> integer: how many readers blocked with this start
  // would get an entry or an error
  stream_awaited = 53,
  // key, key2 = group, value = error text -> failure `refused`, unless the key has another type or
  // lacks what kStreamNeeded and kStreamGroupNeeded require
  stream_refuse = 54,
  stream_info = 55,       // key, kStreamFull, number = count per section (0: all) -> array
  stream_groups = 56,     // key -> array of groups
  stream_consumers = 57,  // key, key2 = group -> array of consumers
  // key, key2 = group -> array [count, first, last, consumers]. With value = list of first and last
  // id and an optional consumer, number = count, number2 = min idle ms -> array of pending entries
  stream_pending = 58,
  // Bitmaps (codec/types/bitmap.h)
  get_bit = 70,  // key, number -> integer 0/1
  // key, number = start, number2 = end (as in Redis), kBitsByBit -> integer: number of set bits
  count_bits = 71,
  // The same range, kBitOne, kBitsOpenEnd -> integer: the first matching bit, or -1
  find_bit = 72,
  read_fields = 73,  // key, value = fields -> array of integers
  // key, flags = DataType, value = error text -> failure `refused`, unless the key has another
  // type. An absent key gives `number`, or also `refused` with kRefuseAbsent
  refuse = 74,
  // HyperLogLogs (codec/types/hyperloglog.h)
  // key, value = more keys -> array of integers: the number of registers with each rank
  hll_histogram = 75,
  // key, value -> bytes: the value. Carries what a gateway needs to render its reply.
  note = 76,
  // Transactions (codec/txn/transaction.h). `follows` and `scan_horizon` come first in their
  // command and have no result.
  // number = the shard's refusal count known to the router. If an earlier command with a common key
  // (kFollowsAnyKey: any key) has been refused since then, this command is refused too
  follows = 77,
  // key -> integer: its version. For an absent key <= 0, and different if it existed in between
  key_read_version = 78,
  // Dry run. key, value = a command on that key, number = its leading operations that only replay
  // earlier writes -> array [read version, log time, results of the other operations]
  view = 79,
  is_lock_granted = 80,  // key, value = transaction identifier -> integer 0/1
  scan_horizon = 81,     // number = a version: scans do not wait for later write intents
  // key -> nil | bytes: the whole value of any type with its expiry, in the format of put_value
  value_of = 82,
  // MVCC (codec/txn/mvcc.h). A position in `key` addresses the shard that contains it.
  // First in its command; number = the timestamp at which the other reads are served -> ok
  as_of = 83,
  mvcc_status = 84,  // key = a position -> MvccStatus
  // key = a position, key2 = cursor, both empty at first; number = a timestamp, number2 = an
  // earlier timestamp after which old versions are wanted. An unsharded keyspace stands for all of
  // them -> MvccRows
  mvcc_rows = 85,
  export_chunks = 86,  // resharding (codec/cluster/migration_fence.h); key = a position
  // Alone in its command; key = empty, value = an etcd::Command that reads (codec/etcd/command.h)
  // ->
  // bytes: an etcd::Reply
  etcd_read = 87,
  // Change streams (codec/changes/change_log.h). `key` is a position.
  change_log_status = 88,  // -> ChangeLogStatus
  // key2 = end position, value = the row to continue after, number = the last timestamp, number2 =
  // page size in bytes -> ChangePage
  read_changes = 89,
  // The keys as of a timestamp, as the changes that build them (codec/standby/export_changes.h).
  // key = a position, key2 = cursor, number = the timestamp, number2 = page size in bytes
  export_changes = 90,
  // Multi-leader keyspaces (codec/multi_leader/steps.h)
  scan_cells = 91,  // key = a position -> CellPage
  // key -> array of the writes in conflict, each [type, member, site, ms, action, value]
  conflicts_of = 92,
  string_digest = 93,  // key -> bytes: the XXH3 hash of the string, in hexadecimal | nil
  cache_status = 98,   // caches (codec/command/cache_steps.h); key = a position -> CacheStatus
  // Writes
  // key, value, expiry_ms (0 = none), flags -> ok | nil | bytes (kSetGet: old value)
  set = 100,
  remove = 101,      // key -> integer 0/1: whether it existed
  increment = 102,   // key, number -> integer; error when not an integer or overflow
  append = 103,      // key, value -> integer: new length
  set_range = 104,   // key, number = offset, value -> integer: new length
  get_remove = 105,  // key -> bytes | nil
  expire_at = 106,   // key, expiry_ms, flags kExpire* -> integer 0/1
  persist = 107,     // key -> integer 0/1
  // GETEX: key, expiry_ms, flags (kGetExpireSet | kGetExpirePersist) -> bytes | nil
  get_expire = 108,
  rename = 109,          // key -> key2, flags kRenameIfAbsent -> ok | integer | error no such key
  copy = 110,            // key -> key2 in keyspace2, flags kCopyReplace -> integer 0/1
  flush_keyspace = 111,  // -> ok: deletes all keys of the keyspace (generation bump)
  // Read-set check. key, number = expected version (0 = absent). On a mismatch the whole command
  // has no effect, and its result is `aborted`
  check_version = 112,
  // Check for MSETNX. If `key` exists, the whole command has no effect, and its result is integer 0
  set_if_absent_all = 113,
  // key: deletes the key if it has expired at the entry's log time -> integer 0/1. From a hash that
  // survives, removes up to `number` expired fields.
  remove_expired = 114,
  // number = the writer, for KeyWatcher -> nil. No effect; a barrier in the log
  touch = 115,
  // Like set, expire_at and get_expire, but expiry_ms is relative to the entry's log time, so the
  // clock of the client's node does not matter.
  set_for = 116,
  expire_in = 117,
  get_expire_in = 118,
  element_put = 119,     // key, value = names (hashes: name, value, ...) -> integer: number added
  element_remove = 120,  // key, value = names -> integer: number removed
  // key, number = count, number2 = a random number -> array; kElementSingle: one element, or nil
  element_take = 121,
  hash_increment = 122,  // key, key2 = name, number -> integer
  // Check. key, key2 = name, value: unless the element has this value (kElementAbsent: is absent),
  // the whole command has no effect, and its result is `aborted`
  check_element = 123,
  set_move = 124,        // key -> key2, value = member -> integer 0/1
  set_store = 125,       // key = destination, value = keys, flags kCombine* -> integer: size
  swap_keyspaces = 126,  // exchanges two keyspaces, which in a log are both unsharded -> ok
  field_expire = 127,    // key, value = names, expiry_ms, flags of field_expiry.h -> array
  // The same, with value = name, value, ...; key2 = an expiry per field, or empty -> integer 0/1
  field_put = 128,
  put_value = 129,  // key, value = a result of value_of; replaces the key -> ok
  // Check of a range in an unsharded keyspace, with pattern and type as in scan. Unless `number` is
  // the sum of key_check_hash() over its keys, the command has no effect, with the result `aborted`
  check_keys = 130,
  // key, value = score, member, ..., flags kScore* -> integer; kScoreIncrement: the score | nil
  sorted_put = 160,
  sorted_remove = 161,  // like sorted_range, and removes the range
  // key, value = more keys, number = count, kSortedReverse: pops from the first non-empty key ->
  // nil | array [key, member, score, ...]
  sorted_take = 162,
  sorted_range_store = 163,    // key -> key2: a range as in sorted_range -> integer: size
  sorted_combine_store = 164,  // like sorted_combine; key = destination, value = keys -> integer
  // Lists. kListLeft and kListToLeft select the left end instead of the right end.
  list_push = 140,  // key, value = items, kListIfPresent -> integer: length
  // key, number = count -> array | nil; kElementSingle: one item, or nil
  list_pop = 141,
  // key, value = more keys: pops from the first existing key -> array [key, array] | nil
  list_pop_any = 142,
  list_move = 143,    // key -> key2, kListLeft (source), kListToLeft (destination) -> bytes | nil
  list_trim = 144,    // key, number = start, number2 = end -> ok
  list_set = 145,     // key, number = index, value -> ok | nil: no such index
  list_remove = 146,  // key, value, number = count (negative: from the end, 0: all) -> integer
  // key, key2 = the pivot item, value, kListLeft: insert before it -> integer: length; 0: no such
  // key, -1: no such item
  list_insert = 147,
  // key, key2 = id (empty: generated from the log time) and the lowest id to keep (kStreamTrimId),
  // value = fields and values, number = max length, number2 = trim limit (0: all) -> bytes | nil
  stream_add = 180,
  stream_trim = 181,    // key, key2 = lowest id, number, number2 as in stream_add -> integer
  stream_remove = 182,  // key, value = ids -> integer
  // key, key2 = last id and optionally the highest deleted id; number = entries ever added -> ok
  stream_set_id = 183,
  // key, key2 = group, value = id (empty: the last id), number = entries read (negative: unknown),
  // kStreamMake -> ok
  stream_group_create = 184,
  stream_group_set = 185,        // the same for an existing group -> ok
  stream_group_remove = 186,     // key, key2 = group -> integer 0/1
  stream_consumer_create = 187,  // key, key2 = group, value = consumer -> integer 0/1
  stream_consumer_remove = 188,  // the same -> integer: its pending entries
  // Like stream_read; key2 = group, consumer, and a StreamStart per key
  stream_read_group = 189,
  stream_acknowledge = 190,  // key, key2 = group, value = ids -> integer
  // key, key2 = list of group, consumer and optionally the group's last id, value = ids, number =
  // min idle ms, number2, expiry_ms, kClaim* -> array of entries or ids
  stream_claim = 191,
  // key, key2 = list of group, consumer and first id, number = min idle ms, number2 = count ->
  // array [next id, array of entries or ids, array of deleted ids]
  stream_claim_idle = 192,
  set_bit = 200,  // key, number, kBitOne -> integer 0/1: the old bit
  // key = destination, value = keys, kBitsOr, kBitsXor, kBitsNot -> integer: length
  combine_bits = 201,
  write_fields = 202,  // key, value = fields -> array of integers; nil on overflow
  hll_add = 203,       // key, value = HllUpdates -> integer 0/1: whether anything changed
  hll_merge = 204,     // key, value = more keys: merges all into `key` -> ok
  // key = a position; number = ms for which versions from the timestamp number2 (0: now) are
  // retained; expiry_ms = a timestamp to close (0: none); kRetain* -> MvccStatus
  retain_history = 205,
  // One per keyspace in a command; number, number2 as in retain_history. Chooses a timestamp after
  // all acknowledged writes and before all later requests -> SnapshotTimestamp
  choose_snapshot_timestamp = 206,
  set_fence = 207,     // resharding (codec/cluster/migration_fence.h); key = a position
  import_chunk = 208,  // the same; for one key
  etcd_write = 209,    // like etcd_read, for a command that writes
  // Change streams; key = a position -> ChangeLogStatus
  close_timestamp = 210,  // number = the timestamp
  retain_changes = 211,   // number = retention in ms; 0: no stream
  // Standby clusters (codec/standby/steps.h)
  apply_changes = 212,      // key, value = changes of that key (codec/changes/change.h) -> ok
  set_standby_fence = 213,  // key = a position -> StandbyFenceReport
  // Multi-leader keyspaces (codec/multi_leader/steps.h)
  merge_cells = 214,
  collect_cells = 215,
  resolve_conflicts = 216,  // key: discards the values that clients do not see -> ok
  // Conditional writes of a string, which is compared with key2 (codec/types/comparison.h)
  set_if = 217,     // otherwise like set
  remove_if = 218,  // key -> integer 0/1
  // Alone in its command, and never in a log. key = one of the script's keys, or empty; value = the
  // script for a port::ScriptRunner; key2 = its declared keys (append_qualified_key) in sharded
  // keyspaces; kScriptFollows: number2 as in `follows` -> bytes: its reply
  run_script = 170,
  // Replaces run_script in the log, also alone in its command. key = the reply, value = commands
  // (codec::append_item), each applied separately -> bytes: the reply.
  // kScriptEnded: it was stopped and had no effect -> failure script_ended, with `key` as detail.
  // kScriptLockConflict (on `key`), kScriptFollows, kScriptCrossShard: it was refused
  script_done = 171,
  // Transaction steps (codec/txn/steps.h). lock, resolve, check_status and forget are not mixed
  // with other operations in a command.
  // key, value = identifier, number = priority, kLockNonBlocking -> integer: 1 granted, 0 queued
  lock = 172,
  // First in its command; key2 = name, number = extra lease in ms. The other operations have one
  // key each and become write intents -> ok, the timestamp (negative: no retention), their results
  prepare = 173,
  // First in its command; key = primary key, key2 = name, value = the prepared keys, number and
  // number2 = the latest and earliest prepare timestamp. Records the commit and applies the other
  // operations -> ok, the commit timestamp, their results
  commit = 174,
  resolve = 175,       // key, value = identifier, number = commit timestamp, kResolve* -> ok
  check_status = 176,  // key = primary key, key2 = name; aborts if undecided -> StatusReply
  forget = 177,        // key = primary key, value = identifier: removes the record -> ok
  // Within prepare, commit and view. key, expiry_ms = log time for what follows (0: now) -> ok
  at_time = 178,
  // Only with other shard_lock operations. key = a position, key2 = name: locks the shard -> array
  // [lower bound, upper bound, integer 1: no write intents, the timestamp as in prepare].
  // kShardLockEnds unlocks it -> ok; nil if it was not locked. With kResolveCommitted the
  // transaction commits at the timestamp `number`; without, that timestamp is closed
  shard_lock = 179,
  set_cache_limit = 240,  // caches (codec/command/cache_steps.h); key = a position -> ok
  set_cache_full = 241,   // the same
  evict = 242,            // key -> integer 0/1
  // A leader proposes it in place of a command that needs an unavailable object store
  // (codec/command/store_failure.h). Alone in its command -> a failure
  store_failure = 243,
};

}  // namespace ostraka::codec
