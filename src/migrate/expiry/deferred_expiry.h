// While a source is followed only its DEL and HDEL may remove what expires, as on a replica of
// Redis: a command that renews a deadline may still be on its way. So deadlines are held back, by
// writing them some 1,600 years later, and released at the end (deadline_release.h).
//
// Kept in the importer instead, they would be lost with it, and it would have to know what RENAME,
// COPY, SWAPDB and every overwriting command do to them. Shifted ones travel with their keys, and
// tell by their size alone that they are held: anybody can release them, any number of times.
// Threads: one.
#pragma once

#include "migrate/load/target_databases.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::migrate {

// Deadlines before the year 2286 are held, in the years 3554 to 3871: a span that ways to say
// "never" (powers of two or ten, the year 9999) miss, and that HPEXPIREAT takes (below 2^46).
inline constexpr std::int64_t kDeferredFromMs = 50'000'000'000'000;
inline constexpr std::int64_t kDeferredSpanMs = 10'000'000'000'000;

[[nodiscard]] constexpr bool is_deferred(std::int64_t ms) {
  return ms > kDeferredFromMs && ms < kDeferredFromMs + kDeferredSpanMs;
}

// Shifts deadlines, in ms since 1970, and remembers of which kinds there are any to release.
struct DeferredExpiries {
  bool of_keys = false;
  bool of_fields = false;
  TargetDatabases databases = {};  // deadlines are held in those that take commands

  [[nodiscard]] std::int64_t defer_key(std::int64_t ms) {
    of_keys = true;
    return shifted(ms);
  }
  [[nodiscard]] std::int64_t defer_field(std::int64_t ms) {
    of_fields = true;
    return shifted(ms);
  }

 private:
  // One that only looks held leaves the span, or its release would remove the key.
  static std::int64_t shifted(std::int64_t ms) {
    if (ms < kDeferredSpanMs) {
      return kDeferredFromMs + std::max<std::int64_t>(ms, 1);
    }
    return is_deferred(ms) ? kDeferredFromMs + kDeferredSpanMs : ms;
  }
};

}  // namespace ostraka::migrate
