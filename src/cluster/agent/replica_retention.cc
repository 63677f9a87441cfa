#include "cluster/agent/replica_retention.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::cluster {
namespace {

// Empty when the shard has a leader and a majority of its voters have caught up.
std::string doubt_about(model::ShardId shard, const ReceivedShardReport* heard) {
  if (heard == nullptr) {
    return fmt::format("shard {} has no leader", shard.value());
  }
  std::size_t voters = 0;
  std::size_t current = 0;
  for (const ReportedReplica& copy : heard->report.replicas) {
    const bool is_current = copy.node == heard->leader || (copy.is_current && copy.answers);
    voters += copy.votes ? 1 : 0;
    current += copy.votes && is_current ? 1 : 0;
  }
  return current > voters / 2 ? std::string()
                              : fmt::format("only {} of the {} replicas of shard {} have caught up",
                                            current, voters, shard.value());
}

// A report also lists the members of older configurations until the newest one is committed.
std::string doubt_about_own_group(model::ShardId shard, model::NodeId self,
                                  const ReceivedShardReport* heard) {
  if (heard != nullptr && (heard->leader == self || std::ranges::find(heard->report.replicas, self,
                                                                      &ReportedReplica::node) !=
                                                        heard->report.replicas.end())) {
    return fmt::format("shard {} still counts this node as a member", shard.value());
  }
  return doubt_about(shard, heard);
}

// A shard's lower bound never changes, so the shard that now owns that position took it over. Its
// other keys went to shards that its own group split off. A salvaged replica has no group, so all
// of its keys must be served elsewhere.
std::string doubt_about_heirs(const SurplusReplica& replica, const model::Directory& directory,
                              const RecentReport& report_of) {
  const model::ShardBounds& bounds = *replica.bounds;
  bool has_heir = false;
  for (const model::ShardRecord& record : directory.shards) {
    if (record.expected || record.merged || !overlap(record.bounds, bounds) ||
        (!replica.is_salvaged && !record.bounds.holds(bounds.lower))) {
      continue;
    }
    has_heir = true;
    if (std::string doubt = doubt_about(record.id, report_of(record.id)); !doubt.empty()) {
      return doubt;
    }
  }
  return has_heir ? std::string() : "the directory has no shard for its keys";
}

}  // namespace

std::string reason_to_keep(const SurplusReplica& replica, const model::Directory& directory,
                           model::NodeId self, const RecentReport& report_of) {
  if (replica.is_absorbed ||
      (replica.is_open && !replica.bounds.has_value() && !replica.is_log_only)) {
    return {};  // it holds no keys
  }
  const auto record = std::ranges::find(directory.shards, replica.shard, &model::ShardRecord::id);
  if (record != directory.shards.end() && !record->merged && !replica.is_salvaged) {
    return doubt_about_own_group(replica.shard, self, report_of(replica.shard));
  }
  if (!replica.bounds.has_value()) {
    return {};  // unreadable or log-only, and its shard was dropped, merged or replaced
  }
  const model::KeyspaceId keyspace = replica.bounds->keyspace;
  if (std::ranges::find(directory.keyspaces, keyspace, &model::KeyspaceRecord::id) !=
      directory.keyspaces.end()) {
    return doubt_about_heirs(replica, directory, report_of);
  }
  // A recovered cluster skips identifiers, so a low identifier does not prove a drop there.
  const bool was_dropped =
      replica.is_salvaged ? replica.was_listed : keyspace < directory.next_keyspace;
  return was_dropped ? std::string() : "the cluster does not know its keyspace";
}

}  // namespace ostraka::cluster
