// Results of commands: a flat encoding of a small tree of values, with one value per operation.
// Apply produces these bytes, sessions store them for retries, the leader returns them to the
// forwarding node, and a gateway renders them.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

enum class ValueKind : std::uint8_t {
  nil = 0,
  ok = 1,
  integer = 2,
  bytes = 3,
  array = 4,    // integer = number of children, which follow in pre-order
  failure = 5,  // integer = Failure, bytes = detail; this operation had no effect
  // The command had no effect because a check (such as check_version) failed.
  aborted = 6,
};

// Errors of single operations. They are deterministic functions of the state.
enum class Failure : std::uint8_t {
  not_an_integer = 1,
  overflow = 2,  // increment or decrement would overflow
  no_such_key = 3,
  too_long = 4,  // string exceeds the maximum size
  offset_out_of_range = 5,
  same_object = 6,  // source and destination are the same
  wrong_shard = 7,  // for the whole command: another shard has the keys, and nothing was done
  wrong_type = 8,   // the key holds another type of value
  element_not_an_integer = 9,
  too_many_elements = 10,  // more than one command may examine
  bad_arguments = 11,      // arguments that no gateway sends
  script_ended = 12,       // stopped by a limit or a client, without effect; the detail says why
  // Streams. The detail of no_such_group, and of no_such_key for a stream, is a list: key, group.
  no_such_group = 13,
  group_exists = 14,
  id_not_above = 15,        // the id is not above the stream's last id
  no_more_ids = 16,         // the stream's last id is the maximum
  id_below_entries = 17,    // stream_set_id
  fewer_than_entries = 18,  // stream_set_id: entries ever added
  refused = 19,             // refused by the gateway; the detail is its error text
  not_hyperloglog = 20,     // the string is not a HyperLogLog
  corrupt_hyperloglog = 21,
  // Refusals of the whole command, handled by the router. Nothing was done.
  locked = 22,          // a transaction holds one of the keys; the detail is a LockConflict
  too_late = 23,        // the transaction was aborted; the detail is the log time, i64
  too_many_locks = 24,  // a shard or key is at its lock limit, or a commit's log entry is full
  several_shards = 25,  // a script needs keys of other shards
  past_is_gone = 26,    // the timestamp is outside the retained history
  not_closed = 27,      // writes may still get that timestamp; retain_history closes it
  clocks_differ = 28,   // a timestamp is too far from the shard's clock
  fence_closed = 29,    // the database is migrating or has migrated
  cursor_too_old = 30,  // the change log lacks changes after the cursor
  no_change_stream = 31,
  // Refusals of the whole command by a standby fence (codec/standby/steps.h). Nothing was done.
  read_only = 32,
  loading = 33,
  // The operation would return or copy more of a string than one operation may. For `get`, the
  // detail is a LongString (codec/types/long_string.h).
  string_too_large = 34,
  // A multi-leader keyspace refuses the whole command, and nothing was done. The detail says why.
  not_mergeable = 35,
  out_of_memory = 36,  // a full cache refuses the whole command, and nothing was done
  // The whole command needs an object store, and nothing was done. The detail says what failed.
  store_unavailable = 37,
  object_damaged = 38,
};

class ResultWriter {
 public:
  explicit ResultWriter(std::string& out) : writer_(out) {}
  void nil();
  void ok();
  void integer(std::int64_t value);
  void bytes(base::ByteView value);
  void array(std::uint32_t children);
  void failure(Failure failure, base::ByteView detail = {});
  void aborted();
  // Appends values that are already encoded.
  void raw(base::ByteView encoded) { writer_.raw(encoded); }
  [[nodiscard]] std::size_t size() const { return writer_.size(); }

 private:
  base::Writer writer_;
};

struct ResultValue {
  ValueKind kind = ValueKind::nil;
  std::int64_t integer = 0;
  base::ByteView bytes = {};
};

// Whether the first of these results is nil.
[[nodiscard]] inline bool begins_with_nil(base::ByteView results) {
  return !results.empty() && results.front() == static_cast<char>(ValueKind::nil);
}

class ResultReader {
 public:
  explicit ResultReader(base::ByteView encoded) : in_(encoded) {}
  // The next value; false at the end. Errors: malformed.
  [[nodiscard]] base::Result<bool> next(ResultValue& value);
  // Like next(), but returns false both at the end and for malformed input.
  [[nodiscard]] bool take(ResultValue& value) { return next(value).value_or(false); }
  // The number of unread bytes.
  [[nodiscard]] std::size_t remaining() const { return in_.remaining(); }

 private:
  base::Reader in_;
};

// The failure, if the results consist of a single failure.
[[nodiscard]] std::optional<ResultValue> sole_failure(base::ByteView results);
[[nodiscard]] inline bool is_sole_failure(base::ByteView results, Failure failure) {
  if (results.empty() || results.front() != static_cast<char>(ValueKind::failure)) [[likely]] {
    return false;
  }
  const std::optional<ResultValue> value = sole_failure(results);
  return value.has_value() && value->integer == static_cast<std::int64_t>(failure);
}
// Removes and returns the first value of `results`, including nested values. Errors: malformed.
[[nodiscard]] base::Result<base::ByteView> take_value(base::ByteView& results);

}  // namespace ostraka::codec
