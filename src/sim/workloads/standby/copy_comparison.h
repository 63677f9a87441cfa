// Reads everything that a standby follows from a cluster, as a client would.
//
// Threads: one. The functions run the world, so they must not be called from an event.
#pragma once

#include "base/result.h"
#include "sim/client.h"
#include "sim/world.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::sim::internal {

// By database and key: the value with its expiry or its etcd revisions. The empty key describes
// the keyspace itself.
using ClusterContents = std::map<std::pair<std::uint32_t, std::string>, std::string>;

// Adds the keys of one database, as they are now or were at `at_ms`.
// Errors: the cluster did not answer a read.
[[nodiscard]] base::Status read_database(Client& client, World& cluster, std::uint32_t database,
                                         ClusterContents& contents,
                                         std::optional<std::int64_t> at_ms = {});
// Covers the first three unsharded databases. Errors: as above.
[[nodiscard]] base::Result<ClusterContents> read_contents(World& cluster);
// Is part of the keys whose changes must be the same in both clusters.
inline constexpr const char* kTracedKeyMark = "traced";
// Adds all changes of those keys, without their IDs. Errors: as above.
[[nodiscard]] base::Status add_traced_changes(World& cluster, std::uint32_t database,
                                              ClusterContents& contents);

// Empty if they are equal.
[[nodiscard]] std::string first_difference(const ClusterContents& primary,
                                           const ClusterContents& standby);

}  // namespace ostraka::sim::internal
