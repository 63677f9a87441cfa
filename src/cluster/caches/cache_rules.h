// Which databases can have a size limit, and how the shards of a keyspace share it.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "codec/command/cache_steps.h"
#include "model/cache_limit.h"
#include "model/cluster_version.h"
#include "model/directory.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace ostraka::cluster {

// Omitted settings stay unchanged.
struct CacheChange {
  std::optional<std::uint64_t> bytes = {};
  std::optional<model::EvictionPolicy> policy = {};

  [[nodiscard]] model::CacheLimit applied_to(const model::CacheLimit& limit) const {
    return {.bytes = bytes.value_or(limit.bytes), .policy = policy.value_or(limit.policy)};
  }
  // Whether it leaves a database without a limit as it is.
  [[nodiscard]] bool keeps_defaults() const { return applied_to({}) == model::CacheLimit(); }
};

// Whether the limit may be changed now. `keyspace` is null for an unsharded database. Errors:
// unsupported, invalid_argument, busy; each with the reason.
[[nodiscard]] base::Status check_cache_change(const model::KeyspaceRecord* keyspace,
                                              model::ClusterVersion version);

// How a database is divided among shards.
struct CacheLayout {
  bool is_by_slots = false;  // shares follow the number of slots; otherwise they are equal
  std::size_t shards = 1;
};
[[nodiscard]] CacheLayout cache_layout_of(const model::Directory& directory,
                                          const model::KeyspaceRecord& keyspace);

// The step that gives this shard its share. It refers to `shard`.
[[nodiscard]] codec::SetCacheLimitStep limit_step_for(const model::CacheRecord& record,
                                                      const CacheLayout& layout,
                                                      model::KeyspaceId keyspace,
                                                      const codec::CacheShardStatus& shard);

}  // namespace ostraka::cluster
