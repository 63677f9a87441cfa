// What operations on collections share: data types, flags, lists of byte strings, and access to the
// keys of an operation.
//
// Format: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "model/ids.h"

#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::codec {

// The numbers are stored in records and logs, and are never reused.
enum class DataType : std::uint8_t {
  string = 0,
  hash = 1,
  set = 2,
  sorted_set = 3,
  list = 4,
  stream = 5,
};

// Flags of element_*. The lowest four bits are the type.
inline constexpr std::uint32_t kElementType = 15;
inline constexpr std::uint32_t kElementSingle = 16;
inline constexpr std::uint32_t kElementNames = 32;
inline constexpr std::uint32_t kElementValues = 64;
// element_get returns whether an element exists (integer 0/1), or the length of its value.
inline constexpr std::uint32_t kElementPresence = 128;
inline constexpr std::uint32_t kElementLength = 256;
inline constexpr std::uint32_t kElementAbsent = 512;  // element_put: only if absent; check_element
inline constexpr std::uint32_t kElementMatching = 1024;  // element_scan: key2 is a pattern
// For fields with a TTL. element_put keeps the TTL; element_all appends the expiry as an integer.
inline constexpr std::uint32_t kElementExpiries = 2048;

// Flags of set_combine and set_store. Without one of the first two, the result is the intersection.
inline constexpr std::uint32_t kCombineUnion = 16;
inline constexpr std::uint32_t kCombineDifference = 32;  // the first set minus all others
inline constexpr std::uint32_t kCombineCount = 64;
// For sorted sets: how scores are aggregated (by default summed), and whether they are returned.
inline constexpr std::uint32_t kCombineMin = 128;
inline constexpr std::uint32_t kCombineMax = 256;
inline constexpr std::uint32_t kCombineScores = 512;
inline constexpr std::uint32_t kCombineWeightsOnly = 1024;  // AGGREGATE COUNT: every score is 1

// Ranges of sorted sets. By index: from `number` to `number2` inclusive, negative from the end. By
// bounds: `value` lists both bounds, of which the exclusive upper bound is optional; `number` is
// the offset and `number2` the limit (negative: all). kElementNames and kElementValues (the scores)
// select the contents of the result.
inline constexpr std::uint32_t kSortedByScore = 2048;  // bounds from score_bound()
inline constexpr std::uint32_t kSortedByName = 4096;   // assumes that names ascend with scores
inline constexpr std::uint32_t kSortedReverse = 8192;  // from the end

// Flags of sorted_put.
inline constexpr std::uint32_t kScoreIfAbsent = 16;   // NX
inline constexpr std::uint32_t kScoreIfPresent = 32;  // XX
inline constexpr std::uint32_t kScoreIfGreater = 64;  // GT
inline constexpr std::uint32_t kScoreIfLess = 128;    // LT
inline constexpr std::uint32_t kScoreChanged = 256;   // CH: also counts changed members
inline constexpr std::uint32_t kScoreIncrement = 512;

// Flags of list_*, besides kElementSingle.
inline constexpr std::uint32_t kListLeft = 1;
inline constexpr std::uint32_t kListToLeft = 2;     // list_move: the destination end
inline constexpr std::uint32_t kListIfPresent = 4;  // list_push
// The limits for long lists apply (kv::ListLimits). Since cluster version 5.
inline constexpr std::uint32_t kListLong = 8;

[[nodiscard]] constexpr std::uint32_t flags_for(DataType type, std::uint32_t flags = 0) {
  return static_cast<std::uint32_t>(type) | flags;
}
// An unknown number yields a type that matches no key.
[[nodiscard]] constexpr DataType type_in(std::uint32_t flags) {
  return static_cast<DataType>(flags & kElementType);
}

// A list is a concatenation of length-prefixed byte strings.
inline void append_item(std::string& list, base::ByteView item) { base::Writer(list).bytes(item); }

class ListReader {
 public:
  explicit ListReader(base::ByteView list) : in_(list) {}
  // Returns false at the end, and for malformed bytes; see is_list().
  [[nodiscard]] bool next(base::ByteView& item) {
    if (in_.remaining() == 0) {
      return false;
    }
    item = in_.bytes();
    return in_.ok();
  }

 private:
  base::Reader in_;
};

[[nodiscard]] inline bool is_list(base::ByteView bytes) {
  base::Reader in(bytes);
  while (in.ok() && in.remaining() > 0) {
    in.bytes();
  }
  return in.ok();
}

[[nodiscard]] inline std::uint32_t count_items(base::ByteView list) {
  std::uint32_t count = 0;
  ListReader items(list);
  for (base::ByteView item; items.next(item);) {
    ++count;
  }
  return count;
}

[[nodiscard]] constexpr bool is_on_lists(OpCode code) {
  return (code >= OpCode::list_range && code <= OpCode::list_find) ||
         (code >= OpCode::list_push && code <= OpCode::list_insert);
}
[[nodiscard]] constexpr bool is_on_streams(OpCode code) {
  return (code >= OpCode::stream_range && code <= OpCode::stream_pending) ||
         (code >= OpCode::stream_add && code <= OpCode::stream_claim_idle);
}
[[nodiscard]] constexpr bool has_second_key(OpCode code) {
  return code == OpCode::rename || code == OpCode::copy || code == OpCode::set_move ||
         code == OpCode::sorted_range_store || code == OpCode::list_move;
}
[[nodiscard]] constexpr bool has_key_list(OpCode code) {
  return code == OpCode::set_combine || code == OpCode::set_store ||
         code == OpCode::sorted_combine || code == OpCode::sorted_combine_store ||
         code == OpCode::sorted_take || code == OpCode::list_pop_any ||
         code == OpCode::stream_read || code == OpCode::stream_peek ||
         code == OpCode::stream_read_group || code == OpCode::combine_bits ||
         code == OpCode::hll_histogram || code == OpCode::hll_merge;
}

// Calls `visit(keyspace, key)` for each key that the operation names, until it returns false, and
// returns its last result. Not for scans or keyless operations.
template <typename Visit>
bool visit_keys(const Operation& operation, Visit&& visit) {
  if (!visit(operation.keyspace, operation.key)) {
    return false;
  }
  if (has_second_key(operation.code)) {
    return visit(operation.keyspace2.is_none() ? operation.keyspace : operation.keyspace2,
                 operation.key2);
  }
  if (has_key_list(operation.code)) {
    ListReader keys(operation.value);
    base::ByteView key;
    while (keys.next(key)) {
      if (!visit(operation.keyspace, key)) {
        return false;
      }
    }
  }
  return true;
}

}  // namespace ostraka::codec
