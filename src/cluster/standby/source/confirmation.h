// What the standby has confirmed. The primary stores it in model::kStandbyKeyspace.
//
// Within one pair and term the record never moves back. In synchronous mode the record is written
// as soon as a confirmation arrives, and otherwise at most once a second. An idle pair writes
// nothing.
//
// Format: docs/formats/standby.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/standby/pairing.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <string>

namespace ostraka::standby {

struct Confirmation {
  PairId pair = {};  // a record of another pair or term confirms nothing
  // The standby advances this to at least the latest_change and complete_after of every shard.
  codec::Timestamp applied = 0;
  // The standby has a consistent copy of every part with a lower ID; none: of no part.
  model::KeyspaceId consistent_below = {};
  friend bool operator==(const Confirmation&, const Confirmation&) = default;

  // Whether the standby has the writes to this part (parts.h) up to `timestamp`.
  [[nodiscard]] bool covers(model::KeyspaceId part, codec::Timestamp timestamp) const {
    return part < consistent_below && timestamp <= applied;
  }
};

// The record is the string at this key.
inline constexpr base::ByteView kConfirmationKey = "confirmation";

[[nodiscard]] std::string encode(const Confirmation& confirmation);
// Empty input gives the default values. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Confirmation> decode_confirmation(base::ByteView encoded);

// The command that reads the record, and its result. A stale read is safe, as it confirms less.
[[nodiscard]] codec::CommandBuilder confirmation_read_command();
[[nodiscard]] base::Result<Confirmation> confirmation_of_results(base::ByteView results);

}  // namespace ostraka::standby
