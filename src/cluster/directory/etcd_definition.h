// The field "api" of a keyspace definition, and the rules for a keyspace with the etcd API: it is a
// single consensus shard, because one log assigns its revisions.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/cluster_version.h"
#include "model/directory.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>

namespace ostraka::cluster {

// The keyspace of `ostraka server --etcd HOST:PORT`, which the cluster creates by itself.
inline constexpr const char* kDefaultEtcdKeyspace = "etcd";

inline constexpr std::uint64_t kCompactAfterMsUsual = 3'600'000;
// With a shorter time, ordinary delays would cancel watches and paged lists.
inline constexpr std::uint64_t kCompactAfterMsMin = 1'000;
inline constexpr std::uint64_t kCompactAfterMsMax = std::uint64_t{365} * 24 * 3'600'000;

// Reads "api" for a new keyspace. For etcd, it also sets that API's defaults. Errors:
// invalid_argument.
[[nodiscard]] base::Status choose_api(const nlohmann::ordered_json& json,
                                      model::KeyspaceRecord& record);
void set_etcd_defaults(model::KeyspaceRecord& record);

// Errors: unsupported, if older members could not read etcd's directory records.
[[nodiscard]] base::Status check_etcd_version(model::ClusterVersion version);

// Errors: invalid_argument, if the shard belongs to an etcd keyspace.
[[nodiscard]] base::Status check_not_etcd_shard(const model::Directory& directory,
                                                const model::ShardRecord& shard);

}  // namespace ostraka::cluster
