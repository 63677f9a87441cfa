// List positions: element keys whose bytewise order is the order of the items.
//
// A position is one number, or several if the item was inserted between two others. A pushed item
// gets the next number at its end of the list. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv::list_positions {

inline constexpr std::size_t kNumberBytes = 8;
// Limited because positions become part of engine keys.
inline constexpr std::size_t kListPositionBytesMax = 32 * kNumberBytes;
// The number of a list's first item, which leaves equal room at both ends.
inline constexpr std::uint64_t kMiddle = std::uint64_t{1} << 63;

[[nodiscard]] std::string at(std::uint64_t number);
// The first number of a position.
[[nodiscard]] std::uint64_t number_of(base::ByteView place);
[[nodiscard]] inline bool is_inserted(base::ByteView place) { return place.size() > kNumberBytes; }
// A position between the adjacent positions `a` < `b`; none if it would be too long. Repeated
// inserts before or after the same item keep positions short. Repeated inserts between the two
// newest items add one number about every twenty inserts.
[[nodiscard]] std::optional<std::string> between(base::ByteView a, base::ByteView b);

}  // namespace ostraka::kv::list_positions
