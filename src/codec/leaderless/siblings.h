// Operation flags that only leaderless keyspaces support. They never appear in a shard's log.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// Flag of get: -> array [context, each sibling (concurrent value), newest first]
inline constexpr std::uint32_t kGetSiblings = 1;
// Flag of set and set_for: key2 = such a context, or empty. Only the values that it covers are
// replaced.
inline constexpr std::uint32_t kSetInContext = 16;

}  // namespace ostraka::codec
