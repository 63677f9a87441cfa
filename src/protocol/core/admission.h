// Stateless validation of peer messages, shared by the log engines. Authentication proves who sent
// a message, not that the message is valid.
//
// After these checks, arithmetic on terms and indices cannot overflow and entries can be appended
// without a gap. Each engine checks the fields of its own message kinds. Threads: pure functions.
#pragma once

#include "protocol/core/event.h"
#include "protocol/core/message.h"

#include <cstdint>

namespace ostraka::protocol {

// Larger terms and indices are invalid: at a million per second, reaching it takes 146,000 years.
inline constexpr std::uint64_t kOrdinalMax = std::uint64_t{1} << 62;

[[nodiscard]] bool has_possible_ordinals(const Message& message);
// The empty log ends at index 0 with term 0; every entry has an index and a term.
[[nodiscard]] bool names_an_entry_or_none(const Message& message);
// The entries follow message.index without gaps, their terms do not decrease or exceed the
// sender's, and every configuration entry comes with its content.
[[nodiscard]] bool are_well_formed_entries(const Message& message);
[[nodiscard]] bool is_well_formed(const SnapshotReceived& event);

}  // namespace ostraka::protocol
