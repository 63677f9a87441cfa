// Where items of a list stand: keys whose bytewise order is that of the items.
//
// A place is one number, or several where something was inserted between two others. What is pushed
// gets the next number at its end. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv::places {

inline constexpr std::size_t kNumberBytes = 8;
// Longer ones are not given: they are parts of keys of the engine.
inline constexpr std::size_t kListPositionBytesMax = 32 * kNumberBytes;
// The first item of a list: both ends have the same room.
inline constexpr std::uint64_t kMiddle = std::uint64_t{1} << 63;

[[nodiscard]] std::string at(std::uint64_t number);
// The first number of a place.
[[nodiscard]] std::uint64_t number_of(base::ByteView place);
[[nodiscard]] inline bool is_inserted(base::ByteView place) { return place.size() > kNumberBytes; }
// A place between two neighbours, of which `a` is the first. However often something is inserted in
// front of, or behind, the same item, places stay short; they grow by a number with some twenty
// insertions that each go between the last two. None: it would be too long.
[[nodiscard]] std::optional<std::string> between(base::ByteView a, base::ByteView b);

}  // namespace ostraka::kv::places
