// Deferred expiry. While an import applies commands, only the source's DEL and HDEL may remove
// expired data, as on a Redis replica, because a command that extends a TTL may still be in
// transit. The import therefore shifts expiry times about 1,600 years into the future, and restores
// them at the end (expiry_release.h).
//
// Keeping the times in the importer would lose them in a crash, and would require modelling RENAME,
// COPY, SWAPDB and every overwriting command. Shifted times move with their keys and are
// recognizable by their value alone, so any process can restore them, idempotently.
//
// Threads: one.
#pragma once

#include "cli/migrate/load/target_databases.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::migrate {

// Expiry times before the year 2286 are shifted into the years 3554 to 3871. That range avoids
// common values for "never" (powers of two or ten, the year 9999), and is valid for HPEXPIREAT
// (below 2^46).
inline constexpr std::int64_t kDeferredFromMs = 50'000'000'000'000;
inline constexpr std::int64_t kDeferredSpanMs = 10'000'000'000'000;

[[nodiscard]] constexpr bool is_deferred(std::int64_t ms) {
  return ms > kDeferredFromMs && ms < kDeferredFromMs + kDeferredSpanMs;
}

// Shifts expiry times (Unix milliseconds), and records whether any key or field needs restoring.
struct DeferredExpiries {
  bool of_keys = false;
  bool of_fields = false;
  TargetDatabases databases = {};  // expiry is deferred in the databases that receive commands

  [[nodiscard]] std::int64_t defer_key(std::int64_t ms) {
    of_keys = true;
    return shifted(ms);
  }
  [[nodiscard]] std::int64_t defer_field(std::int64_t ms) {
    of_fields = true;
    return shifted(ms);
  }

 private:
  // A real time inside the shifted range is moved to its end. Otherwise restoring it would expire
  // the key.
  static std::int64_t shifted(std::int64_t ms) {
    if (ms < kDeferredSpanMs) {
      return kDeferredFromMs + std::max<std::int64_t>(ms, 1);
    }
    return is_deferred(ms) ? kDeferredFromMs + kDeferredSpanMs : ms;
  }
};

}  // namespace ostraka::migrate
