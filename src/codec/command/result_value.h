// Results of commands: a flat encoding of a small tree of values, one value per operation. The same
// bytes are what apply produces, what sessions store for retries, what a leader sends back to the
// node that forwarded, and what a gateway renders.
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
  // the command had no effect because a guard (check_version, set_if_absent_all) did not hold
  aborted = 6,
};

// Errors of single operations, deterministic functions of the state.
enum class Failure : std::uint8_t {
  not_an_integer = 1,
  overflow = 2,  // increment or decrement would overflow
  no_such_key = 3,
  too_long = 4,  // string exceeds the maximum size
  offset_out_of_range = 5,
  same_object = 6,  // source and destination are the same
  wrong_shard = 7,  // of the whole command: nothing was done, another shard has it
  wrong_type = 8,   // the key holds another type of value
  element_not_an_integer = 9,
  too_many_elements = 10,  // more than one command may look at
  bad_arguments = 11,      // no gateway sends them
  script_ended = 12,       // by a bound or by somebody; it did nothing, and the detail says why
  // Of streams. The detail of the first, and of no_such_key there, is a list: key, group.
  no_such_group = 13,
  group_exists = 14,
  id_not_above = 15,        // the last one of the stream
  no_more_ids = 16,         // the stream's last id is the highest one
  id_below_entries = 17,    // stream_set_id
  fewer_than_entries = 18,  // stream_set_id: entries ever added
  refused = 19,             // by its gateway: the detail is what it says
  not_hyperloglog = 20,     // a string that is no HyperLogLog
  corrupt_hyperloglog = 21,
  // Of the whole command, for routers: nothing was done.
  locked = 22,          // a transaction has one of the keys; the detail is a codec::Refusal
  too_late = 23,        // commit: it was aborted. The detail is the log time, i64
  too_many_locks = 24,  // the shard, or the key, has as many as it may
  several_shards = 25,  // a script needs keys of other shards
  past_is_gone = 26,    // the moment is not kept, or never was
  not_closed = 27,      // writes may still get that moment: retain_history closes it
  clocks_differ = 28,   // a moment is too far from that of the shard
  fence_closed = 29,    // the database moves, or has moved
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
  // Values that another writer has encoded.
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

// Walks results in pre-order.
// Whether the first of these results says that there is nothing.
[[nodiscard]] inline bool begins_with_nil(base::ByteView results) {
  return !results.empty() && results.front() == static_cast<char>(ValueKind::nil);
}

class ResultReader {
 public:
  explicit ResultReader(base::ByteView encoded) : in_(encoded) {}
  // The next value; false at the end. Errors: malformed.
  [[nodiscard]] base::Result<bool> next(ResultValue& value);
  // The same for who expects a value: false at the end, and at what is malformed.
  [[nodiscard]] bool take(ResultValue& value) { return next(value).value_or(false); }
  // Bytes behind the values that were read.
  [[nodiscard]] std::size_t remaining() const { return in_.remaining(); }

 private:
  base::Reader in_;
};

// The failure, when the results are one and nothing else.
[[nodiscard]] std::optional<ResultValue> sole_failure(base::ByteView results);
[[nodiscard]] inline bool is_sole_failure(base::ByteView results, Failure failure) {
  if (results.empty() || results.front() != static_cast<char>(ValueKind::failure)) [[likely]] {
    return false;
  }
  const std::optional<ResultValue> value = sole_failure(results);
  return value.has_value() && value->integer == static_cast<std::int64_t>(failure);
}
// Takes the first value off `results`, with all that is in it. Errors: malformed.
[[nodiscard]] base::Result<base::ByteView> take_value(base::ByteView& results);

}  // namespace ostraka::codec
