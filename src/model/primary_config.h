// Who leads a shard of a keyspace with a primary and backups, or a chain, and whose copies count.
// Values only; stored as in docs/formats/directory.md, reasoned in docs/design/0021-appointed.md.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "model/replication.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::model {

// Added to the identifier of such a shard: whoever opens a copy knows its engine by that alone.
inline constexpr ShardId kFirstPrimaryBackupShard{1'000'000'000};

// As Directory::next_shard counts it.
[[nodiscard]] constexpr ShardId shard_number_of(ShardId shard) {
  return shard >= kFirstPrimaryBackupShard
             ? ShardId(shard.value() - kFirstPrimaryBackupShard.value())
             : shard;
}

[[nodiscard]] constexpr bool has_mode(const Replication& rules, BackupMode mode) {
  return rules.kind == ReplicationKind::primary_backup && rules.mode == mode;
}

// How many backups are to count, of a shard with so many voters.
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
  std::uint64_t serial =
      1;          // one more with each change, which is recorded only over the one before
  Term epoch{2};  // one more with each takeover; a shard's first entries have 1
  NodeId primary;
  std::vector<NodeId> backups = {};  // that count; of a chain in its order, the tail last
  Configuration members = {};        // all that get the log; the named ones are among the voters
  Replication rules = {};
  bool is_handed_over = false;  // whoever led before has given up its lease for good
  // In the mode performance: where earlier epochs end in the log of the primary of `ends_of`.
  Term ends_of = {};
  std::vector<EpochEnd> ends = {};  // rising
  friend bool operator==(const PrimaryConfig&, const PrimaryConfig&) = default;

  [[nodiscard]] bool has_backup(NodeId node) const {
    return std::ranges::find(backups, node) != backups.end();
  }
  [[nodiscard]] bool names(NodeId node) const { return node == primary || has_backup(node); }
  [[nodiscard]] std::size_t backups_wanted() const {
    return model::backups_wanted(rules, members.voters.size());
  }
  // None of what is no chain, and of a head alone.
  [[nodiscard]] NodeId tail() const {
    return rules.kind == ReplicationKind::chain && !backups.empty() ? backups.back() : NodeId{};
  }
};

// Of a new shard. Requires a founder; the first one leads.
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
