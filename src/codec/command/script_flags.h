// Flags of run_script, whose value is opaque to this module. operation.h has the other flags.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// The script cannot write, so synchronous mode does not hold its reply. Shards ignore the flag.
inline constexpr std::uint32_t kScriptReadOnly = 16;
// The reply may be that of an earlier run, which may have written to any keyspace. Shards ignore
// the flag.
inline constexpr std::uint32_t kScriptMayReplay = 64;

}  // namespace ostraka::codec
