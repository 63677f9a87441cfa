// The names of the replication settings in flags and JSON.
#pragma once

#include "model/replication.h"

#include <array>
#include <cstddef>
#include <string_view>

namespace ostraka::model {

// Each array is indexed by the values of its enum.
inline constexpr std::array<std::string_view, 4> kReplicationKindNames{
    "consensus", "primary-backup", "chain", "leaderless"};
inline constexpr std::array<std::string_view, 3> kBackupModeNames{"protection", "availability",
                                                                  "performance"};
inline constexpr std::array<std::string_view, 2> kConflictRuleNames{"siblings", "last-writer-wins"};

[[nodiscard]] constexpr std::string_view name_of(ReplicationKind kind) {
  return kReplicationKindNames.at(static_cast<std::size_t>(kind));
}
[[nodiscard]] constexpr std::string_view name_of(BackupMode mode) {
  return kBackupModeNames.at(static_cast<std::size_t>(mode));
}
[[nodiscard]] constexpr std::string_view name_of(ConflictRule rule) {
  return kConflictRuleNames.at(static_cast<std::size_t>(rule));
}

}  // namespace ostraka::model
