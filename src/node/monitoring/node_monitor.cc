#include "node/monitoring/node_monitor.h"

#include "model/replication_descriptor.h"
#include "routing/leaderless/membership/layout.h"
#include "storage/kv/state_machine.h"

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

constexpr base::Duration kUsageSampleInterval = base::Duration::seconds(2);
constexpr base::Duration kReclaimInterval = base::Duration::seconds(15);

}  // namespace

void NodeMonitor::tick() {
  apply_limits();
  node_.admission.tick(node_.admission.has_active_keyspaces() ? busy_databases()
                                                              : std::vector<std::uint32_t>());
  std::map<model::NodeId, base::Instant> before = std::exchange(silent_since_, {});
  for (const peer::PeerConnectionStatus& peer : node_.parts.transport->status()) {
    if (!peer.connected) {
      silent_since_[peer.id] = before.try_emplace(peer.id, node_.now()).first->second;
    }
  }
  if (node_.now() - sampled_at_ >= kUsageSampleInterval) {
    sample();
  }
  if (node_.now() - reclaimed_at_ >= kReclaimInterval) {
    reclaim_full_keyspaces();
  }
}

// A full keyspace gets no writes that would cause a compaction, so deletes alone would never bring
// it below its limit.
void NodeMonitor::reclaim_full_keyspaces() {
  reclaimed_at_ = node_.now();
  for (const auto& [database, account] : node_.admission.accounts()) {
    const model::KeyspaceRecord* const keyspace = node_.parts.router()->map().database(database);
    if (keyspace == nullptr || !account.is_full()) {
      continue;
    }
    if (!model::descriptor_of(keyspace->replication).has_shards) {
      node_.parts.agent->leaderless().reclaim(keyspace->id);
    }
    for (const model::ShardRecord& shard : node_.parts.router()->map().shards(keyspace->id)) {
      // Only the leader's size counts.
      replica::Replica* const replica = node_.parts.store->find(shard.id);
      if (replica == nullptr || !replica->leads() || replica->is_log_only() ||
          !replica->state_machine().bounds()) {
        continue;
      }
      for (const port::FamilyRange& range :
           kv::ranges_of(shard.id, *replica->state_machine().bounds())) {
        if (range.family == port::Family::data || range.family == port::Family::history) {
          node_.parts.engine->reclaim(range);
        }
      }
    }
  }
}

void NodeMonitor::apply_limits() {
  const router::ClusterRouter& router = *node_.parts.router();
  for (const model::KeyspaceRecord& keyspace : router.map().directory().keyspaces) {
    if (!is_hidden(keyspace)) {
      const model::KeyspaceLimits& limits = keyspace.limits;
      node_.admission.configure(keyspace.database, limits,
                                limits.size != 0 && size_of(keyspace) > limits.size);
    }
  }
  for (const auto& [database, account] : node_.admission.accounts()) {
    if (router.map().database(database) != nullptr) {
      continue;
    }
    if (database < router::kDefaultDatabases) {
      node_.admission.configure(database, {}, /*is_full=*/false);
    } else {
      node_.admission.reset(database);
    }
  }
}

std::uint64_t NodeMonitor::size_of(const model::KeyspaceRecord& keyspace) const {
  cluster::ShardAgent& agent = *node_.parts.agent;
  if (!model::descriptor_of(keyspace.replication).has_shards) {
    // Nodes report no sizes of a ring, so this extrapolates from the local share.
    const auto partitions = agent.leaderless().partitions_by_node(keyspace.id);
    std::size_t all = 0;
    for (const auto& [node, count] : partitions) {
      all += count;
    }
    const auto own = partitions.find(node_.identity.node);
    const std::size_t replicas = std::min<std::size_t>(keyspace.replicas, partitions.size());
    return own == partitions.end() || own->second == 0
               ? 0
               : agent.leaderless().stored_bytes(keyspace.id) * all / (own->second * replicas);
  }
  std::uint64_t bytes = 0;
  for (const model::ShardRecord& shard : agent.router().map().shards(keyspace.id)) {
    const auto heard = agent.reports().heard().find(shard.id);
    bytes += heard == agent.reports().heard().end() ? 0 : heard->second.report.bytes;
  }
  return bytes;
}

// A keyspace's clients may all be connected to other nodes, and still share this node's disk.
std::vector<std::uint32_t> NodeMonitor::busy_databases() const {
  const router::ShardMap& map = node_.parts.router()->map();
  const cluster::ShardReports& reports = node_.parts.agent->reports();
  const auto is_busy = [&reports](const model::ShardRecord& shard) {
    const cluster::ReceivedShardReport* const heard = reports.recent_report(shard.id);
    return heard != nullptr && heard->report.operations > 0;
  };
  std::vector<std::uint32_t> busy;
  for (const model::KeyspaceRecord& keyspace : map.directory().keyspaces) {
    if (!is_hidden(keyspace) && std::ranges::any_of(map.shards(keyspace.id), is_busy)) {
      busy.push_back(keyspace.database);
    }
  }
  return busy;
}

std::string NodeMonitor::name_of_database(std::uint32_t database) const {
  const model::KeyspaceRecord* const keyspace = node_.parts.router()->map().database(database);
  return keyspace == nullptr ? std::to_string(database) : keyspace->name;
}

admin::UsageByKeyspace NodeMonitor::usage() const {
  admin::UsageByKeyspace all;
  for (const auto& [database, account] : node_.admission.accounts()) {
    if (account.usage().received_bytes > 0 || account.usage().sent_bytes > 0) {
      admin::KeyspaceUsage& sum =
          all[all.size() < admin::kNamedKeyspacesMax ? name_of_database(database)
                                                     : admin::kOtherKeyspaces];
      sum.usage.add(account.usage());
      sum.connections += account.connections();
    }
  }
  return all;
}

void NodeMonitor::sample() {
  admin::NodeFacts facts;
  for (const std::unique_ptr<FrontEnd>& front_end : node_.parts.front_ends) {
    front_end->add_facts(facts);
  }
  admin::UsageHistory::Levels levels{.disk_bytes = node_.parts.store->disk_use().used};
  for (const auto& [database, cache] : facts.caches) {
    levels.evicted_keys += cache.evicted_keys;
  }
  const base::Instant now = node_.now();
  history_.record(node_.environment.executor.wall_now(), now - std::exchange(sampled_at_, now),
                  usage(), levels);
}

std::vector<admin::PeerLink> NodeMonitor::links() const {
  std::vector<admin::PeerLink> links;
  for (const peer::PeerConnectionStatus& peer : node_.parts.transport->status()) {
    const auto since = silent_since_.find(peer.id);
    const std::int64_t silent_ms =
        since == silent_since_.end() ? 0 : (node_.now() - since->second).as_milliseconds();
    if (std::string name = node_.parts.admin->name_of(peer.id); !name.empty()) {
      links.push_back(
          {.name = std::move(name),
           .round_trip_ms = static_cast<double>(peer.round_trip.as_microseconds()) / 1000,
           .silent_ms = peer.connected ? 0 : std::max<std::int64_t>(silent_ms, 1)});
    }
  }
  return links;
}

}  // namespace ostraka::node
