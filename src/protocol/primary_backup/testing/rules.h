// The replication rules (modes) under which the engine's tests run.
#pragma once

#include "model/replication.h"

#include <cstdint>

namespace ostraka::protocol::primary_backup {

constexpr model::Replication protection(std::uint8_t synchronous = 0) {
  return {.kind = model::ReplicationKind::primary_backup, .synchronous = synchronous};
}

constexpr model::Replication availability(std::uint32_t alone_after_ms,
                                          std::uint8_t synchronous = 0) {
  return {.kind = model::ReplicationKind::primary_backup,
          .mode = model::BackupMode::availability,
          .synchronous = synchronous,
          .alone_after_ms = alone_after_ms};
}

inline constexpr model::Replication kPerformance{.kind = model::ReplicationKind::primary_backup,
                                                 .mode = model::BackupMode::performance};
inline constexpr model::Replication kChain{.kind = model::ReplicationKind::chain};

}  // namespace ostraka::protocol::primary_backup
