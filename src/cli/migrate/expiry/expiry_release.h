// Starts and ends the period of deferred expiry (deferred_expiry.h). kProgressKey exists for the
// whole period, so after an interrupted import it shows that expiry times must still be restored.
//
// Threads: one. Errors: the cluster accepts no request for a minute, or rejects a request.
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"
#include "cli/migrate/expiry/deferred_expiry.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::migrate {

// Stored in TargetDatabases::marker_database().
inline constexpr std::string_view kProgressKey = "ostraka:import";

[[nodiscard]] std::string release_command(const TargetDatabases& databases);
[[nodiscard]] std::string how_to_release(const TargetDatabases& databases);
// The value of kProgressKey.
[[nodiscard]] std::string progress_text(std::string_view place, const TargetDatabases& databases);

[[nodiscard]] base::Status announce_deferral(const client::RedisServer& target,
                                             const TargetDatabases& databases);
// Scans all keys and restores their expiry times, with progress on standard error, and then removes
// kProgressKey. Data whose time has passed expires. Returns the number of restored times.
[[nodiscard]] base::Result<std::uint64_t> release_expiries(const client::RedisServer& target,
                                                           DeferredExpiries deferred);

}  // namespace ostraka::migrate
