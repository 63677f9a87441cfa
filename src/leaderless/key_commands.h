// What an operation on one key answers, and makes of its record.
//
// Threads: pure functions.
#pragma once

#include "codec/operation.h"
#include "codec/result_value.h"
#include "leaderless/record.h"
#include "model/replication.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace ostraka::leaderless {

// A record travels and is merged as a whole.
inline constexpr std::size_t kValueBytesMax = 4U << 20;
// A write that would leave more, or more bytes of them, is refused.
inline constexpr std::size_t kSiblingsMax = 64;
inline constexpr std::size_t kSiblingBytesMax = 16U << 20;

struct Writing {
  Dot dot;  // above Record::highest_stamp(); of writes only
  std::int64_t now_ms = 0;
  model::ConflictRule rule = model::ConflictRule::siblings;
};

// Whether it needs no more than one key, and no agreement on what that holds.
[[nodiscard]] bool is_of_one_key(const codec::Operation& operation);

// Writes one result. True: the record has changed. Requires is_of_one_key().
bool carry_out(const codec::Operation& operation, const Writing& writing, Record& record,
               codec::ResultWriter& results);

// The floor that would leave only a few actors in `seen`, and none go that wrote after `limit`.
// None while they are few anyway.
[[nodiscard]] std::optional<Stamp> floor_for(const Seen& seen, Stamp limit);

}  // namespace ostraka::leaderless
