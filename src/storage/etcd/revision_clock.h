// Chooses the revision at which a store continues after it may have lost revisions.
//
// Nobody can ask the lost history for its last revision, so the bound comes from time. A revision
// clock counts faster than a keyspace is written, and a store continues at its reading. Each later
// loss then continues higher, even in a cluster that knows nothing of the earlier loss.
// Threads: pure functions.
#pragma once

#include <cstdint>

namespace ostraka::etcd {

// Lua's cjson keeps 14 digits of a number.
inline constexpr std::int64_t kShortRevisionEnd = 100'000'000'000'000;

// The last that is known of a history.
struct KnownRevision {
  std::int64_t revision = 1;
  std::int64_t at_ms = 0;  // a Unix time at which it was the current revision
  // The history may have continued at the time in microseconds, as before cluster version 6.
  bool may_be_long = true;
};

// Below kShortRevisionEnd until 2051, unless the history may be long or is ahead of its clock.
[[nodiscard]] std::int64_t unseen_revision(const KnownRevision& known, std::int64_t now_ms);

}  // namespace ostraka::etcd
