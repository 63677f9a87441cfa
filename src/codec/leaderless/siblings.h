// Flags of operations that only leaderless keyspaces understand; they are in no shard's log.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// Of get -> array [context, each of the values of which none has replaced another, newest first]
inline constexpr std::uint32_t kGetSiblings = 1;
// Of set and set_for; key2 = such a context, or nothing: only what it stands for is replaced.
inline constexpr std::uint32_t kSetInContext = 16;

}  // namespace ostraka::codec
