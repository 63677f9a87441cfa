#include "node/monitoring/findings.h"

#include "cluster/admin/status/backup_status.h"
#include "cluster/admin/status/change_streams.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/directory/restore_loss.h"
#include "cluster/membership/members.h"
#include "cluster/membership/voter_plan.h"
#include "cluster/shared_storage/shared_storage_service.h"
#include "codec/time_text.h"
#include "gateway/resp/txn/handle_messages.h"
#include "model/replication_descriptor.h"
#include "node/monitoring/node_monitor.h"
#include "node/monitoring/unfinished_imports.h"
#include "node/peers/peer_monitor.h"
#include "node/redis/redis_server_info.h"
#include "port/chunk_store_keys.h"
#include "routing/leaderless/membership/layout.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace ostraka::node {
namespace {

using base::Duration;

// Longer than an election, after which clients succeed by retrying.
constexpr Duration kFailingAfter = Duration::seconds(2);
constexpr Duration kReplicationLagMax = Duration::seconds(60);
constexpr Duration kUnrepairedMax = Duration::seconds(600);
constexpr Duration kCertificateNotice = Duration::seconds(std::int64_t{30} * 86'400);
// Allows for the time that a backup takes.
constexpr Duration kBackupGrace = Duration::seconds(3600);

std::string count_of_shards(std::size_t count) {
  return fmt::format("{} shard{}", count, count == 1 ? "" : "s");
}

class HealthCheck {
 public:
  HealthCheck(NodeContext& node, const admin::NodeFacts& facts)
      : node_(node), parts_(node.parts), facts_(facts) {}

  std::vector<admin::Finding> run() && {
    check_process();
    if (!facts_.replica.has_value()) {
      add("no_quorum", "", "The cluster has not formed: {}.", facts_.waiting_for);
      return std::move(findings_);
    }
    check_members();
    check_this_node();
    check_log_time();
    check_shards();
    check_rings();
    check_imports();
    check_accounts();
    check_other_clusters();
    return std::move(findings_);
  }

 private:
  template <typename... Arguments>
  void add(std::string_view kind, const std::string& subject,
           fmt::format_string<Arguments...> summary, Arguments&&... arguments) {
    findings_.push_back(
        {kind, subject, fmt::format(summary, std::forward<Arguments>(arguments)...)});
  }
  [[nodiscard]] const router::ShardMap& map() const { return parts_.router()->map(); }
  [[nodiscard]] bool is_up(model::NodeId node) const {
    return parts_.agent->reports().is_connected(node);
  }

  void check_process() {
    const cluster::ProcessHealth health = node_.environment.process.health();
    const base::WallTime now = node_.environment.executor.wall_now();
    const auto ms_until = [now](base::WallTime then) {
      return then.as_milliseconds() - now.as_milliseconds();
    };
    if (const auto& end = health.certificate_expires_at;
        end.has_value() && ms_until(*end) < kCertificateNotice.as_milliseconds()) {
      const bool has_expired = ms_until(*end) <= 0;
      add(has_expired ? "certificate_expired" : "certificate_expiring", facts_.name,
          "The certificate of {} {} at {}.", facts_.name, has_expired ? "expired" : "expires",
          codec::time_text(*end));
    }
    if (!health.backup_error.empty()) {
      add("backups_failing", "", "The last scheduled backup failed: {}", health.backup_error);
    }
    if (!facts_.replica.has_value() || !facts_.replica->leads) {
      return;  // the leader runs the scheduled backups
    }
    const std::optional<base::WallTime> last = admin::last_backup_time(*parts_.store);
    if (health.backup_error.empty() && health.backup_interval.has_value() && last.has_value() &&
        -ms_until(*last) > ((*health.backup_interval * 2) + kBackupGrace).as_milliseconds()) {
      add("backup_too_old", "", "The last complete backup is from {}.", codec::time_text(*last));
    }
    // Only a restore of the whole cluster lists numbers beyond those of databases.
    if (!node_.closed.numbers().empty() &&
        node_.closed.numbers().back() >= chunk_store::kServesStoreKeys) {
      add("restore_unfinished", "", "A restore of the whole cluster has not finished.");
    } else if (std::ranges::binary_search(node_.closed.numbers(), cluster::kRestoreHasLostKeys)) {
      add("restore_unfinished", "", "A restore has not finished, and may have lost keys.");
    } else if (!node_.closed.numbers().empty()) {
      add("restore_unfinished", "", "A restore of database {} has not finished.",
          fmt::join(node_.closed.numbers().first(std::min(node_.closed.numbers().size(), 20UZ)),
                    ", "));
    } else if (admin::is_restore_unfinished(*parts_.store)) {
      add("restore_unfinished", "", "A restore has not finished.");
    }
  }

  // Without --db, an import marks database 0 and suspends expiry in databases 0 to 15.
  void check_imports() {
    for (const std::uint32_t database : databases_with_import_marker(*parts_.store, map())) {
      add("import_unfinished", std::to_string(database),
          "An import has suspended expiry in database {}. If it is not running, run 'ostraka "
          "import --finish{}'.",
          database, database == 0 ? "" : fmt::format(" --db {}", database));
    }
  }

  // Only the meta shard could let such a primary continue alone.
  [[nodiscard]] bool has_lost_all_backups(const model::ShardRecord& shard) const {
    return shard.primary_config && !shard.primary_config->backups.empty() &&
           !model::has_mode(shard.primary_config->rules, model::BackupMode::performance) &&
           std::ranges::none_of(shard.primary_config->backups,
                                [this](model::NodeId node) { return is_up(node); });
  }

  // Shards and rings do not need the meta shard.
  [[nodiscard]] bool serves_a_keyspace() const {
    const placement::ClusterInfo cluster_info = parts_.control_plane->local_cluster_info();
    for (const auto& [shard, condition] : placement::conditions_of(cluster_info)) {
      const model::KeyspaceRecord* const keyspace = map().keyspace(shard->keyspace);
      const model::ShardRecord* const record = map().shard(shard->id);
      if (!condition.lacks_leader && keyspace != nullptr && !is_hidden(*keyspace) &&
          record != nullptr && !has_lost_all_backups(*record)) {
        return true;
      }
    }
    // A client may ask for a single replica of a ring.
    return !parts_.agent->leaderless().status().keyspaces.empty();
  }

  void check_members() {
    const model::Configuration& members = node_.members();
    if (facts_.leader_name.empty()) {
      const Wait wait = awaited_members(members, node_.identity.node, facts_.peers);
      add(wait.majority_missing ? "no_quorum" : "no_leader", "", "{}{}: {}.",
          wait.majority_missing ? "The cluster has lost its quorum"
                                : "The meta shard has no leader",
          wait.majority_missing && !serves_a_keyspace() ? ", and nothing can be read or written"
                                                        : "",
          wait.text);
    }
    for (const admin::PeerLink& link : parts_.monitor->links()) {
      if (link.silent_ms > 0) {
        add(link.silent_ms > node_.options.dead_after.as_milliseconds() ? "node_long_down"
                                                                        : "node_down",
            link.name, "{} has been unreachable for {} s.", link.name, link.silent_ms / 1000);
      }
    }
    const auto reachable = std::ranges::count_if(
        members.voters, [this](const model::Member& voter) { return is_up(voter.id); });
    if (const std::string warning =
            cluster::voter_warning(cluster::all_members(members).size(), members.voters.size(),
                                   static_cast<std::size_t>(reachable));
        !warning.empty() && facts_.replica->leads) {
      add("few_voters", "", "The meta shard is at risk: {}.", warning);
    }
  }

  void check_this_node() {
    const std::string& name = facts_.name;
    const replica::Status& meta_shard = *facts_.replica;
    if (meta_shard.disk_full) {
      add("disk_full", name, "The disk of {} is full.", name);
    }
    if (meta_shard.leader_health.damaged) {
      add("data_damaged", name, "{} has found damaged data.", name);
    }
    if (meta_shard.leader_health.slow) {
      add("disk_slow", name, "The disk of {} is too slow for it to lead.", name);
    }
    if (facts_.store->clock.is_fenced() || admin::has_odd_clock_rate(meta_shard)) {
      add("clock_wrong", name, "The clock of {} disagrees with the other nodes.", name);
    }
    if (facts_.consistency.state != "ok") {
      add("replicas_differ", name, "A consistency check on {} found different replicas: {}", name,
          facts_.consistency.detail);
    }
    if (!facts_.kept.empty()) {
      add("replica_retained", name, "{} keeps what may be the last replica of {}.", name,
          count_of_shards(facts_.kept.size()));
    }
    if (!facts_.copy_warning.empty()) {
      add("directory_copied", name, "{}.", facts_.copy_warning);
    }
    if (!facts_.bare_begin_client.empty() &&
        facts_.cluster_version < gateway::resp::kClusterVersionHandles) {
      add("bare_begin", name,
          "A client of {} at {} sends OSTRAKA.BEGIN without HANDLE or CONNECTION.", name,
          facts_.bare_begin_client);
    }
    if (!facts_.store_warning.empty()) {
      add(parts_.agent->shared_storage().access_problem().empty() ? "store_not_collected"
                                                                  : "store_unavailable",
          "", "{} {}.", name, facts_.store_warning);
    }
    for (const changes::StreamStatus& stream : facts_.change_streams) {
      if (admin::is_held_back(stream)) {
        add("change_stream_lagging", stream.keyspace, "The change stream of {} lags by {} s: {}.",
            stream.keyspace, stream.lag.as_milliseconds() / 1000, stream.holdup->to_string());
      }
    }
  }

  void check_log_time() {
    const auto& parameters = map().directory().settings.parameters;
    const auto choice = parameters.find(std::string(gateway::resp::kAbsoluteTimes));
    if (!facts_.replica->leads || (choice != parameters.end() && choice->second == "wall")) {
      return;
    }
    if (const auto ahead = log_time_lead_of(node_); ahead.has_value()) {
      add("log_time_ahead", "", "Log time is {} s ahead of the clocks.",
          ahead->lead.as_milliseconds() / 1000);
    }
  }

  // In protection mode a write needs every synchronous backup.
  [[nodiscard]] bool lacks_required_backup(const model::ShardRecord& shard) const {
    return shard.primary_config &&
           model::has_mode(shard.primary_config->rules, model::BackupMode::protection) &&
           (cluster::is_short_of_backups(shard) ||
            !std::ranges::all_of(shard.primary_config->backups,
                                 [this](model::NodeId node) { return is_up(node); }));
  }

  void check_shards() {
    struct Counts {
      std::size_t without_leader = 0;
      std::size_t without_backup = 0;
      std::size_t short_of_backups = 0;
      std::size_t under_replicated = 0;
    };
    std::map<model::KeyspaceId, Counts> counts;
    const placement::ClusterInfo cluster_info = parts_.control_plane->local_cluster_info();
    for (const auto& [shard, condition] : placement::conditions_of(cluster_info)) {
      const model::ShardRecord* const record = map().shard(shard->id);
      Counts& of_keyspace = counts[shard->keyspace];
      if (condition.lacks_leader) {
        ++of_keyspace.without_leader;
      } else if (record != nullptr && lacks_required_backup(*record)) {
        ++of_keyspace.without_backup;
      } else if (record != nullptr && cluster::is_short_of_backups(*record)) {
        ++of_keyspace.short_of_backups;
      } else if (condition.is_under_replicated) {
        ++of_keyspace.under_replicated;
      }
    }
    for (const model::KeyspaceRecord& keyspace : map().directory().keyspaces) {
      const auto [without_leader, without_backup, short_of_backups, under_replicated] =
          counts[keyspace.id];
      const std::string& name = keyspace.name;
      // Clients do not use a hidden keyspace, but backups and change streams may.
      const char* const unavailable =
          is_hidden(keyspace) ? "under_replicated" : "keyspace_unavailable";
      if (without_leader > 0) {
        add(unavailable, name, "Keyspace {} has {} without a leader.", name,
            count_of_shards(without_leader));
      } else if (without_backup > 0) {
        add(unavailable, name, "Keyspace {} has {} without a required backup.", name,
            count_of_shards(without_backup));
      } else if (short_of_backups > 0) {
        add("short_of_backups", name, "Keyspace {} has {} with too few in-sync backups.", name,
            count_of_shards(short_of_backups));
      } else if (under_replicated > 0) {
        add("under_replicated", name, "Keyspace {} has {} with too few replicas.", name,
            count_of_shards(under_replicated));
      }
    }
    if (facts_.replica->leads) {
      check_placement(cluster_info);
    }
  }

  void check_placement(const placement::ClusterInfo& cluster_info) {
    for (const placement::PlacementProblem& problem : placement::placement_problems(
             cluster_info, [this](model::NodeId id) { return node_.name_of(id); })) {
      using enum placement::Shortage;
      const bool is_at_risk =
          problem.shortage == room || problem.shortage == zone || problem.shortage == log_gap;
      const model::KeyspaceRecord* const keyspace = map().keyspace(problem.keyspace);
      add(is_at_risk ? "placement_at_risk" : "placement", keyspace == nullptr ? "" : keyspace->name,
          "Keyspace {}.", problem.text);
    }
  }

  void check_rings() {
    for (const leaderless::KeyspaceStatus& status : parts_.agent->leaderless().status().keyspaces) {
      const model::KeyspaceRecord* const keyspace = map().keyspace(status.id);
      if (keyspace == nullptr) {
        continue;
      }
      const std::string& name = keyspace->name;
      const auto owners = parts_.agent->leaderless().partitions_by_node(status.id);
      const auto up = static_cast<std::size_t>(
          std::ranges::count_if(owners, [this](const auto& owner) { return is_up(owner.first); }));
      // Fallback replicas stand in for owners that are down.
      if (up < std::max(keyspace->replication.read_quorum, keyspace->replication.write_quorum)) {
        add("keyspace_unavailable", name,
            "Keyspace {} has {} node(s) up, which is less than a quorum.", name, up);
      } else if (up < owners.size()) {
        add("under_replicated", name, "Keyspace {} has {} of its {} nodes up.", name, up,
            owners.size());
      }
      if (status.unrepaired > kUnrepairedMax) {
        add("repair_stalled", name,
            "Anti-entropy of keyspace {} has not completed on {} for {} min.", name, facts_.name,
            status.unrepaired.as_milliseconds() / 60'000);
      }
    }
  }

  void check_accounts() {
    for (const auto& [database, cache] : facts_.caches) {
      if (const std::string name = parts_.monitor->name_of_database(database);
          cache.full_shards > 0) {
        add("keyspace_full", name, "Keyspace {} has reached its maxmemory, and can evict no key.",
            name);
      }
    }
    for (const auto& [database, account] : node_.admission.accounts()) {
      const std::string name = parts_.monitor->name_of_database(database);
      if (account.is_full()) {
        add("keyspace_full", name, "Keyspace {} is above its --max-size.", name);
      }
      // This covers the causes that no other check knows.
      if (const auto& outage = account.outage();
          outage.has_value() && outage->last_at - outage->since >= kFailingAfter) {
        add("requests_failing", name, "Requests to keyspace {} keep failing with {}.", name,
            outage->code);
      }
    }
  }

  void check_other_clusters() {
    if (parts_.standby->record().role == model::ClusterRole::fenced) {
      add("cluster_fenced", "", "This cluster is fenced.");
      return;
    }
    if (!facts_.replica->leads) {
      return;
    }
    const std::int64_t lag_ms_max = kReplicationLagMax.as_milliseconds();
    if (parts_.standby->record().is_paired()) {
      const standby::Status status = parts_.standby->local_status();
      if (!status.error.empty()) {
        add("standby_failing", "", "Standby replication is failing: {}.", status.error);
      } else if (status.lag_ms > lag_ms_max) {
        add("standby_lagging", "", "The standby is {} s behind.", *status.lag_ms / 1000);
      }
    }
    for (const multi_leader::KeyspaceStatus& keyspace : parts_.sites->status()) {
      for (const multi_leader::LinkStatus& link : keyspace.links) {
        if (!link.error.empty() || link.lag_ms > lag_ms_max) {
          add("site_failing", keyspace.name, "Keyspace {} lacks writes of site {}: {}.",
              keyspace.name, link.site,
              link.error.empty() ? fmt::format("it is {} s behind", link.lag_ms.value_or(0) / 1000)
                                 : link.error);
        }
      }
    }
  }

  NodeContext& node_;
  const Components& parts_;
  const admin::NodeFacts& facts_;
  std::vector<admin::Finding> findings_;
};

}  // namespace

std::vector<admin::Finding> findings_of(NodeContext& node, const admin::NodeFacts& facts) {
  return HealthCheck(node, facts).run();
}

}  // namespace ostraka::node
