#include "cluster/membership/replacement_guard.h"

#include "cluster/membership/removal_guard.h"
#include "routing/leaderless/membership/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

namespace ostraka::cluster {
namespace {

// Whether the nodes that are gone, with the member among them, may hold all copies of a write. A
// keyspace that acknowledges a single copy has accepted that risk for the loss of one node.
bool may_hold_last_copy(const leaderless::Definition& ring, model::NodeId member,
                        const placement::ClusterInfo& cluster_info,
                        const std::set<model::NodeId>& silent) {
  auto owners = ring.layout.nodes(ring.layout.now);
  const std::size_t copies = std::min({std::max<std::size_t>(ring.write_quorum, 2),
                                       std::size_t{ring.layout.now.replicas}, owners.size()});
  owners.merge(ring.layout.nodes(ring.layout.next));
  std::size_t gone = 0;
  for (const auto& [owner, step] : owners) {
    if (silent.contains(owner) ||
        std::ranges::count(cluster_info.nodes, owner, &placement::NodeInfo::id) == 0) {
      ++gone;
    }
  }
  return owners.contains(member) && gone >= copies;
}

std::string leaderless_dependency(const model::Member& member, const model::Directory& directory,
                                  const placement::ClusterInfo& cluster_info,
                                  const std::set<model::NodeId>& silent) {
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.replication.kind != model::ReplicationKind::leaderless) {
      continue;
    }
    const base::Result<leaderless::Definition> ring = leaderless::parse_definition(keyspace);
    if (!ring.has_value() || may_hold_last_copy(*ring, member.id, cluster_info, silent)) {
      return fmt::format("'{}' may have the last copy of writes to the leaderless keyspace {}",
                         member.name, keyspace.name);
    }
  }
  return {};
}

}  // namespace

std::string replacement_rejection_reason(const model::Member& member,
                                         const model::Directory& directory,
                                         const placement::ClusterInfo& cluster_info,
                                         const std::set<model::NodeId>& silent,
                                         base::Duration absence) {
  if (!silent.contains(member.id)) {
    return fmt::format("the member '{}' is running with another disk: stop one of the two nodes",
                       member.name);
  }
  if (absence < kLostNodeSilence) {
    return fmt::format(
        "the member '{}' has another disk, and is replaced once it has been unreachable for {} s",
        member.name, kLostNodeSilence.as_milliseconds() / 1000);
  }
  std::string need = shard_dependency(member, directory, cluster_info, silent);
  if (need.empty()) {
    need = leaderless_dependency(member, directory, cluster_info, silent);
  }
  if (need.empty()) {
    return {};
  }
  return fmt::format(
      "{0}: start the missing nodes, or this node with its old disk; to give up that disk, run "
      "'ostraka node remove {1} --force'",
      need, member.name);
}

}  // namespace ostraka::cluster
