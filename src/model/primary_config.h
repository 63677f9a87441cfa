// The configuration of a primary-backup or chain shard: its primary and its in-sync backups. Values
// only. Format: docs/formats/directory.md; design: docs/design/0021.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "model/replication.h"
#include "model/shard_id_ranges.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::model {

[[nodiscard]] constexpr bool has_mode(const Replication& rules, BackupMode mode) {
  return rules.kind == ReplicationKind::primary_backup && rules.mode == mode;
}

// How many backups should be in sync in a shard with this many voters.
[[nodiscard]] constexpr std::size_t backups_wanted(const Replication& rules, std::size_t voters) {
  const std::size_t least = has_mode(rules, BackupMode::protection) ? 1 : 0;
  return rules.synchronous != 0 ? rules.synchronous : std::max(voters, least + 1) - 1;
}

// The last entry of an epoch in a log.
struct EpochEnd {
  Term epoch;
  LogIndex last;
  friend bool operator==(const EpochEnd&, const EpochEnd&) = default;
};
inline constexpr std::size_t kEpochEndsMax = 64;

struct PrimaryConfig {
  std::uint64_t serial = 1;  // incremented by each change, which is a compare-and-swap
  Term epoch{2};             // incremented by each failover; a shard's first entries have 1
  NodeId primary;
  std::vector<NodeId> backups = {};  // the in-sync backups; in chain order, tail last
  Configuration members = {};        // all that receive the log; primary and backups are voters
  Replication rules = {};
  bool is_handed_over = false;  // the previous primary has permanently given up its lease
  // In performance mode: where earlier epochs end in the log of the primary of epoch `ends_of`.
  Term ends_of = {};
  std::vector<EpochEnd> ends = {};  // ascending
  friend bool operator==(const PrimaryConfig&, const PrimaryConfig&) = default;

  [[nodiscard]] bool has_backup(NodeId node) const {
    return std::ranges::find(backups, node) != backups.end();
  }
  [[nodiscard]] bool names(NodeId node) const { return node == primary || has_backup(node); }
  [[nodiscard]] std::size_t backups_wanted() const {
    return model::backups_wanted(rules, members.voters.size());
  }
  // None if the shard is not a chain, or the chain has only a head.
  [[nodiscard]] NodeId tail() const {
    return rules.kind == ReplicationKind::chain && !backups.empty() ? backups.back() : NodeId{};
  }
};

// The configuration of a new shard. Requires at least one member; the first is the primary.
[[nodiscard]] inline PrimaryConfig initial_primary_config(
    const Replication& rules, const std::vector<Member>& initial_members) {
  PrimaryConfig first{
      .primary = initial_members.front().id, .rules = rules, .is_handed_over = true};
  first.members.voters = initial_members;
  std::ranges::sort(first.members.voters, {}, &Member::id);
  for (std::size_t i = 1; i < initial_members.size() && i <= first.backups_wanted(); ++i) {
    first.backups.push_back(initial_members[i].id);
  }
  return first;
}

}  // namespace ostraka::model
