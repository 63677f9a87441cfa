// The operations that there are, with the members of codec::Operation (operation.h) that each uses,
// and its result. Formats: docs/formats/command.md.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// Numbers are stored in logs: never re-used, never re-ordered. Reads are 1-99, writes 100-199.
enum class OpCode : std::uint8_t {
  // reads
  get = 1,            // key -> bytes | nil
  exists = 2,         // key -> integer 0/1
  string_length = 3,  // key -> integer
  get_range = 4,      // key, number = start, number2 = end (Redis meaning) -> bytes
  expiry_of = 5,      // key -> integer: -2 absent, -1 no expiry, else deadline in ms since 1970
  key_version = 6,    // key -> integer: version of the last write, 0 when absent (WATCH)
  // Walks begin and end at positions (codec/cluster/position.h), which are keys where keyspaces are
  // whole.
  // key = start (inclusive), key2 = end (exclusive, empty = keyspace end), number = max keys
  // examined, value = glob pattern or empty, flags kScanWithValues -> array [next position or nil,
  // array of keys (and values)]
  scan = 7,
  // key = where to go on, empty at first; key2 = end as of scan, only where the keyspace is cut
  // into
  // shards -> integer: live keys; array [next position, integer] when more are left than one call
  // examines, or in the next shard
  count = 8,
  random_key = 9,     // number = a random 64-bit number -> bytes | nil
  scan_reverse = 10,  // as scan, from key2 (exclusive) down to key (inclusive)
  log_time = 11,      // -> integer: the log time in ms that reads are judged by
  type_of = 12,       // key -> integer: DataType; nil when absent
  // From here on: collections (codec/types/collection.h); `flags` begin with the DataType, `value`
  // is a
  // list. A key of another type: failure wrong_type.
  encoding_of = 13,    // key -> bytes: how Redis would keep the collection; nil for others
  element_count = 14,  // key -> integer
  element_get = 15,    // key, value = names -> array; kElementSingle: of one name, without array
  element_all = 16,    // key, flags kElementNames, kElementValues -> array
  // key, number = where to go on (0: begin), number2 = elements to examine, key2 = pattern,
  // kElementMatching
  // -> array [where to go on (0: end), array]
  element_scan = 17,
  // key, number = how many (negative: with repetitions), number2 = a random number -> array;
  // kElementSingle: one of them, or nil
  element_random = 18,
  // key, value = more keys, flags kCombine*, number = enough (0: all) -> array; kCombineCount:
  // integer
  set_combine = 19,
  // key, number = elements to look at (0: all that one operation may) -> integer: bytes that key
  // and value take, about | nil
  memory_of = 20,
  field_expiries =
      21,  // key, value = names, flags of codec/types/field_expiry.h -> array of integers
  // Lists. Indexes as in Redis: from 0, negative ones from the end.
  list_range = 30,  // key, number = start, number2 = end -> array
  list_index = 31,  // key, number -> bytes | nil
  // key, value, number = which match, negative from the end, number2 = how many (0: all), key2 =
  // items to look at, as a decimal number -> array of indexes; kElementSingle: one, or nil
  list_find = 32,
  // Sorted sets (codec/types/score.h); ranges are those of codec/types/collection.h, kSorted*.
  // key, value = bounds, number, number2, flags -> array; without kElementNames: integer
  sorted_range = 40,
  sorted_rank = 41,  // key, key2 = member, flag kSortedReverse -> integer | nil
  // As set_combine, of sorted sets and sets; key2 = weights, a score each, or nothing
  sorted_combine = 42,
  // Streams (codec/types/stream.h). Entries are an array each: the id as text, an array of fields
  // and
  // values.
  // key, key2 = first and last id, number = how many (0: all, negative: nil), kStreamReverse
  // -> array of entries
  stream_range = 50,
  // key, value = more keys, key2 = a mark for each, number = how many of each (0: all)
  // -> nil | array [key, array of entries, ...]
  stream_read = 51,
  // As stream_read; kStreamOfGroup: as stream_read_group -> array [whether it would find something
  // (integer), a mark for each key to wait with]
  stream_peek = 52,
  // key, value = a mark, number = enough -> integer: how many readers with this mark would find an
  // entry of their own, or be told that they wait in vain
  stream_awaited = 53,
  // key, key2 = group, value = the text of an error -> failure refused, unless the key has another
  // type, or lacks what kStreamNeeded and kStreamGroupNeeded ask for
  stream_refuse = 54,
  stream_info = 55,       // key, kStreamFull, number = how many of each (0: all) -> array
  stream_groups = 56,     // key -> array of groups
  stream_consumers = 57,  // key, key2 = group -> array of consumers
  // key, key2 = group -> array [count, first, last, consumers]; value = list of first and last id,
  // perhaps a consumer; number = how many, number2 = idle for so long -> array of pending entries
  stream_pending = 58,
  // Bits of strings (codec/types/bitmap.h)
  get_bit = 70,  // key, number -> integer 0/1
  // key, number = start, number2 = end (Redis meaning), kBitsByBit -> integer: how many are one
  count_bits = 71,
  // the same range, kBitOne, kBitsOpenEnd -> integer: the first one, -1: none
  find_bit = 72,
  read_fields = 73,  // key, value = fields -> array of integers
  // key, flags = DataType, value = the text of an error -> failure refused, unless the key has
  // another type; of an absent key `number`, with kRefuseAbsent refused, too
  refuse = 74,
  // HyperLogLogs (codec/types/hyperloglog.h)
  // key, value = more keys -> array of integers: how many registers have each rank
  hll_histogram = 75,
  // key, value -> bytes: the value. What a gateway has to know when it writes its reply.
  note = 76,
  // Of transactions over shards (codec/txn/transaction.h). `follows` and `scan_horizon` stand first
  // in
  // their command, and have no result.
  // number = the shard's refusals that the router knew of: an earlier command of the connection may
  // have a key in common (kFollowsAnyKey: any), and if that one was turned away, so is this one
  follows = 77,
  // key -> integer: its version; if it is absent, zero or less, and another one once it was there
  key_read_version = 78,
  // key, value = a command on it, number = so many of its operations are earlier ones: what the
  // others would answer -> array [stamp, log time, their results]. Nothing is done.
  view = 79,
  is_lock_granted =
      80,             // key, value = identifier -> integer 0/1: its claim need not wait any longer
  scan_horizon = 81,  // number = a version: walks do not wait for what was staged later
  // key -> nil | bytes: all that it holds, of any type, with its deadline, as put_value takes it
  value_of = 82,
  // Of the past (codec/txn/mvcc.h). Where `key` is a position, the shard that has it is meant.
  // In front of the other reads of its command; number = a moment: they are answered as of it -> ok
  as_of = 83,
  mvcc_status = 84,  // key = a position -> MvccStatus
  // key = a position, key2 = cursor, both empty at first; number = a moment, number2 = an earlier
  // one, behind which former rows are wanted. Of any whole keyspace: all of them -> MvccRows
  mvcc_rows = 85,
  export_chunks =
      86,  // of a database that moves (codec/cluster/migration_fence.h); key = a position
  // writes key, value, expiry_ms (0 = none), flags -> ok | nil | bytes (kSetGet: old value)
  set = 100,
  remove = 101,      // key -> integer 0/1 (was there)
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
  flush_keyspace = 111,  // -> ok: every key of the keyspace goes (generation bump)
  // key, number = expected version (0 = absent): not equal -> the whole command has no effect,
  // result nil
  check_version = 112,
  // guard for MSETNX: key; present -> the whole command has no effect, result integer 0
  set_if_absent_all = 113,
  // key: removes the key iff it has expired at the entry's log time -> integer 0/1. Of a hash
  // that stays, up to `number` expired fields.
  remove_expired = 114,
  // number = who writes, for KeyWatcher -> nil. No effect: a barrier in the log
  touch = 115,
  // As set, expire_at, get_expire; expiry_ms counts from the entry's log time: the clock of the
  // node that took the command has no part in it.
  set_for = 116,
  expire_in = 117,
  get_expire_in = 118,
  element_put = 119,     // key, value = names (of hashes: name, value, ...) -> integer: new ones
  element_remove = 120,  // key, value = names -> integer: how many were there
  // key, number = how many, number2 = a random number -> array; kElementSingle: one, or nil
  element_take = 121,
  hash_increment = 122,  // key, key2 = name, number -> integer
  // key, key2 = name, value: unless the element has this value (kElementAbsent: is not there) the
  // whole command has no effect, result aborted
  check_element = 123,
  set_move = 124,        // key -> key2, value = member -> integer 0/1
  set_store = 125,       // key = destination, value = keys, flags kCombine* -> integer: size
  swap_keyspaces = 126,  // each shows the keys of the other one; in a log both are whole -> ok
  field_expire =
      127,  // key, value = names, expiry_ms, flags of codec/types/field_expiry.h -> array
  // the same, value = name, value, ...; key2 = a deadline for each, or nothing -> integer 0/1
  field_put = 128,
  put_value = 129,  // key, value = what value_of gave: in place of what is there -> ok
  // A range of a whole keyspace, pattern and type as of scan; number = the sum of key_check_hash()
  // over the keys that are there: another sum -> the whole command has no effect, result aborted
  check_keys = 130,
  // key, value = score, member, ..., flags kScore* -> integer; kScoreIncrement: the score | nil
  sorted_put = 160,
  sorted_remove = 161,  // a range: as sorted_range, what is given is removed
  // key, value = more keys, number = how many, flag kSortedReverse: the first elements of the first
  // one that has any -> nil | array [key, member, score, ...]
  sorted_take = 162,
  sorted_range_store = 163,    // key -> key2: a range, as sorted_range -> integer: size
  sorted_combine_store = 164,  // key = destination, value = keys, as sorted_combine -> integer
  // Flags kList*: at the left end rather than the right one.
  list_push = 140,  // key, value = items, kListIfPresent -> integer: length
  // key, number = how many -> array | nil; kElementSingle: one, or nil
  list_pop = 141,
  // key, value = more keys: pops of the first that is there -> array [key, array] | nil
  list_pop_any = 142,
  list_move = 143,    // key -> key2, kListLeft from there, kListToLeft -> bytes | nil
  list_trim = 144,    // key, number = start, number2 = end -> ok
  list_set = 145,     // key, number = index, value -> ok | nil: no such index
  list_remove = 146,  // key, value, number = how many, negative from the end, 0: all -> integer
  // key, key2 = the item to find, value, kListLeft: in front of it -> integer: length, 0: no such
  // key, -1: no such item
  list_insert = 147,
  // key, key2 = id (or nothing: made from the log time), lowest id that stays (kStreamTrimId),
  // value = fields and values, number = length, number2 = entries to trim (0: all) -> bytes | nil
  stream_add = 180,
  stream_trim = 181,    // key, key2 = lowest id, number, number2, as stream_add -> integer
  stream_remove = 182,  // key, value = ids -> integer
  // key, key2 = id, perhaps the highest removed one; number = entries ever added -> ok
  stream_set_id = 183,
  // key, key2 = group, value = id (or nothing: the last one), number = entries read, negative: not
  // known, kStreamMake -> ok
  stream_group_create = 184,
  stream_group_set = 185,        // the same of a group that is there -> ok
  stream_group_remove = 186,     // key, key2 = group -> integer 0/1
  stream_consumer_create = 187,  // key, key2 = group, value = consumer -> integer 0/1
  stream_consumer_remove = 188,  // the same -> integer: entries that it had
  // As stream_read; key2 = group, consumer, and the marks
  stream_read_group = 189,
  stream_acknowledge = 190,  // key, key2 = group, value = ids -> integer
  // key, key2 = list of group, consumer and perhaps the last id of the group, value = ids, number =
  // idle for so long, number2, expiry_ms, kClaim* -> array of entries or ids
  stream_claim = 191,
  // key, key2 = list of group, consumer, first id, number = idle for so long, number2 = how many
  // -> array [next id, array of entries or ids, array of removed ids]
  stream_claim_idle = 192,
  set_bit = 200,  // key, number, kBitOne -> integer 0/1: what it was
  // key = destination, value = keys, kBitsOr, kBitsXor, kBitsNot -> integer: length
  combine_bits = 201,
  write_fields = 202,  // key, value = fields -> array of integers; nil: it would overflow
  hll_add = 203,       // key, value = marks -> integer 0/1: whether anything changed
  hll_merge = 204,     // key, value = more keys: all of them in the first one -> ok
  // key = a position; number = for how many ms all from the moment number2 on (0: now) is kept;
  // expiry_ms = a moment behind which all later writes will be (0: none); kPast* -> MvccStatus
  retain_history = 205,
  // With its like, one for each keyspace; number, number2 as of retain_history. A moment behind all
  // that
  // was answered before and in front of all that is asked afterwards -> SnapshotTimestamp
  choose_snapshot_timestamp = 206,
  set_fence = 207,  // of a database that moves (codec/cluster/migration_fence.h); key = a position
  import_chunk = 208,  // the same; of one key
  // The only operation of its command. key = one of the script's keys, or empty; value = the
  // script,
  // which a port::ScriptRunner understands -> bytes: its answer. Never in a log. key2 = all keys
  // that it names (append_qualified_key), where keyspaces are cut; kScriptFollows: number2 as of
  // follows
  run_script = 170,
  // What stands in the log in its place, alone in its command as well. key = the answer, value =
  // commands (codec::append_item), each executed as if it came by itself -> bytes: the answer.
  // kScriptEnded: it was ended before its end, and did nothing -> failure script_ended with `key`
  // kScriptLockConflict (of `key`), kScriptFollows, kScriptCrossShard: it was turned away
  script_done = 171,
  // Steps of transactions over shards. A command has claims, releases, settles or forgets alone.
  // key, value = identifier, number = rank, kLockNonBlocking -> integer: 1 it has its turn, 0 it
  // waits
  lock = 172,
  // First in its command; key2 = name, number = more lease in ms. The others have one key each:
  // their keys are claimed, they
  // are tried, and kept until release -> ok, the moment (negative: no past is kept), their results
  prepare = 173,
  // First in its command; key = anchor, key2 = name, value = the keys that are staged, number and
  // number2 = the latest and the earliest moment of that. The decision, and the others are done
  // -> ok, its moment, their results
  commit = 174,
  resolve = 175,  // key, value = identifier, number = the moment, kRelease* -> ok
  check_status =
      176,       // key = anchor, key2 = name: aborts what is not decided -> its moment; 0: aborted
  forget = 177,  // key = anchor, value = identifier: the decision goes -> ok
  // In stage, commit and view; key, expiry_ms = the log time for what follows, 0: now -> ok
  at_time = 178,
  // Alone, or with its like. key = a position, key2 = name: the shard turns everything away ->
  // array [lower bound, upper bound, integer 1: nothing is staged in it, the moment as of stage].
  // With kShardLockEnds the seal goes -> ok; nil: it was gone. With kResolveCommitted so does every
  // key,
  // at the moment `number`; without, that moment is closed
  shard_lock = 179,
};

}  // namespace ostraka::codec
