// Argument helpers for list operations: sides, indexes and counts with Redis' semantics.
//
// Threads: pure functions.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "codec/types/repeated_key.h"
#include "storage/kv/apply/operation_flags.h"
#include "storage/kv/types/list/list.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace ostraka::kv {

[[nodiscard]] inline List::Side side_of(const codec::Operation& operation,
                                        std::uint32_t flag = codec::kListLeft) {
  return has_flag(operation, flag) ? List::Side::left : List::Side::right;
}

// Returns whether the list exists. Otherwise writes wrong_type for another type, or calls `absent`.
template <typename Absent>
[[nodiscard]] bool is_there(List::Found found, codec::ResultWriter& out, Absent&& absent) {
  if (found == List::Found::other_type) {
    out.failure(codec::Failure::wrong_type);
  } else if (found == List::Found::absent) {
    absent();
  }
  return found == List::Found::present;
}

struct Span {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
};

// Both ends are inclusive, and the range is clamped to the list.
[[nodiscard]] inline Span span_of(const codec::Operation& operation, std::uint64_t size) {
  const auto length = static_cast<std::int64_t>(size);
  const auto from_front = [length](std::int64_t index) {
    return index < 0 ? index + length : index;
  };
  const std::int64_t first = std::max<std::int64_t>(from_front(operation.number), 0);
  const std::int64_t last = std::min(from_front(operation.number2), length - 1);
  return first > last ? Span()
                      : Span{.first = static_cast<std::uint64_t>(first),
                             .count = static_cast<std::uint64_t>(last - first) + 1};
}

[[nodiscard]] inline std::optional<std::uint64_t> index_in(std::int64_t index, std::uint64_t size) {
  const auto length = static_cast<std::int64_t>(size);
  const std::int64_t from_front = index < 0 ? index + length : index;
  return from_front >= 0 && from_front < length
             ? std::optional(static_cast<std::uint64_t>(from_front))
             : std::nullopt;
}

// For a count whose sign gives the direction, as in LREM and LPOS.
[[nodiscard]] inline std::uint64_t magnitude(std::int64_t number) {
  const auto bits = static_cast<std::uint64_t>(number);
  return number < 0 ? 0 - bits : bits;
}

[[nodiscard]] inline List::Direction direction_of(std::int64_t number) {
  return number < 0 ? List::Direction::reverse : List::Direction::forward;
}

// Whether the list may be written anew with this many items. The flag decides, not the cluster
// version, which could rise between a transaction's dry run and its commit.
[[nodiscard]] inline bool rewrite_fits_key(const codec::Operation& operation, std::uint64_t items) {
  return (operation.flags & codec::kListLong) == 0 ||
         items <= codec::rows_max_for(operation.key.size());
}

}  // namespace ostraka::kv
