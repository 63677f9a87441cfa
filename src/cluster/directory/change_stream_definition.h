// The setting `changes_ms` of a keyspace, and the keyspaces that can have a change stream.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "model/ids.h"

#include <nlohmann/json.hpp>

#include <cstdint>

namespace ostraka::cluster {

// The keyspace in which the meta shard stores one of the databases 0 to 15.
[[nodiscard]] constexpr model::KeyspaceId unsharded_keyspace_of(std::uint32_t database) {
  return model::KeyspaceId(database + 1);
}

// Errors: invalid_argument.
[[nodiscard]] base::Result<std::uint64_t> parse_changes_setting(const nlohmann::ordered_json& json,
                                                                std::uint64_t otherwise);
// Requires the record's API and replication. Errors: invalid_argument, with the reason.
[[nodiscard]] base::Status read_changes_setting(const nlohmann::ordered_json& json,
                                                model::KeyspaceRecord& record);
// Errors: unsupported.
[[nodiscard]] base::Status check_change_stream_version(model::ClusterVersion version);

}  // namespace ostraka::cluster
