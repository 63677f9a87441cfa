// The two ends of the time in which a cluster has held deadlines (held_expiries.h). kProgressKey is
// there all that time, so whoever finds it knows what is left to do.
//
// Threads: one. Errors: the cluster takes nothing for a minute; its own refusals.
#pragma once

#include "base/result.h"
#include "client/redis_server.h"
#include "migrate/expiry/deferred_expiry.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::migrate {

// In TargetDatabases::home().
inline constexpr std::string_view kProgressKey = "ostraka:import";

[[nodiscard]] std::string release_command(const TargetDatabases& databases);
[[nodiscard]] std::string how_to_release(const TargetDatabases& databases);
// The value of kProgressKey.
[[nodiscard]] std::string progress_text(std::string_view place, const TargetDatabases& databases);

[[nodiscard]] base::Status announce_deferral(const client::RedisServer& target,
                                             const TargetDatabases& databases);
// Walks through all keys, with progress on standard error, and then removes kProgressKey. What has
// expired meanwhile goes. Gives the number of deadlines.
[[nodiscard]] base::Result<std::uint64_t> release_expiries(const client::RedisServer& target,
                                                           DeferredExpiries held);

}  // namespace ostraka::migrate
