// Decides which operations a standby fence refuses.
//
// Threads: pure functions.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/standby/steps.h"
#include "model/ids.h"
#include "model/shard.h"

#include <cstdint>
#include <optional>

namespace ostraka::kv {

// Databases 0 to 15 have the keyspace IDs 1 to 16 while they are unsharded.
inline constexpr std::uint32_t kUnshardedDatabases = 16;

[[nodiscard]] constexpr bool is_unsharded_database(model::KeyspaceId keyspace) {
  return keyspace.value() >= 1 && keyspace.value() <= kUnshardedDatabases;
}

// Whether a standby copies the keyspace. Each cluster keeps its own content in all others.
[[nodiscard]] constexpr bool is_client_keyspace(model::KeyspaceId keyspace) {
  return is_unsharded_database(keyspace) || model::is_partitioned(keyspace) ||
         keyspace == model::kFunctionKeyspace;
}

// Failure::read_only or Failure::loading; nullopt if the operation may run.
[[nodiscard]] std::optional<codec::Failure> standby_refusal(codec::StandbyMode mode,
                                                            const codec::Operation& operation);

}  // namespace ostraka::kv
