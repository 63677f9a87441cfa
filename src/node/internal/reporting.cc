#include "node/internal/reporting.h"

#include "admin/status/leaderless_metrics.h"
#include "base/hash.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/membership/members.h"
#include "node/internal/home_dump.h"
#include "node/internal/peer_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::node {

namespace {

std::string hexadecimal(std::uint64_t a, std::uint64_t b) {
  return fmt::format("{:016x}{:016x}{:08x}", a, b, static_cast<std::uint32_t>(a ^ b));
}

// The answers of all members, until the last has come.
struct Gathering {
  std::vector<admin::NodeAnswer> answers;
  std::size_t missing = 0;
  std::string leader;
  std::string waiting_for;
  std::move_only_function<void(std::string)> on_done;

  void one_less() {
    if (--missing == 0) {
      on_done(admin::cluster_status_json(leader, answers, waiting_for));
    }
  }
};

}  // namespace

gateway::resp::ServerFacts Reporting::facts() {
  const ProcessUsage usage = node_.environment.process.sample();
  replica::Replica* replica = node_.replica();
  gateway::resp::ServerFacts facts;
  facts.version = node_.options.version;
  facts.node_name = node_.origin.name;
  facts.run_id = hexadecimal(node_.identity.incarnation.value(), node_.options.seed);
  if (replica != nullptr) {
    facts.role = admin::role_text(replica->status());
    facts.leader_name = node_.parts.admin->name_of(replica->leader());
    const model::Configuration& now = replica->protocol().configuration();
    facts.nodes = static_cast<std::uint32_t>(cluster::all_members(now).size());
    facts.expired_keys = expired_keys();
    facts.acknowledging_replicas = static_cast<std::uint32_t>(now.voters.size() / 2);
  }
  facts.executable = node_.options.executable;
  facts.config_file = node_.options.config_file;
  facts.process_id = usage.process_id;
  facts.uptime_seconds =
      static_cast<std::uint64_t>((node_.now() - node_.started_at).as_milliseconds() / 1000);
  facts.memory_bytes = usage.resident_bytes;
  facts.memory_peak_bytes = usage.peak_bytes;
  facts.machine_memory_bytes = usage.machine_bytes;
  facts.cpu_user_seconds = usage.cpu_user_seconds;
  facts.cpu_system_seconds = usage.cpu_system_seconds;
  facts.reactor_user_seconds = usage.reactor_user_seconds;
  facts.reactor_system_seconds = usage.reactor_system_seconds;
  return facts;
}

std::uint64_t Reporting::expired_keys() const {
  std::uint64_t sum = node_.closed_copies.expired_keys;
  for (const model::ShardId shard : node_.parts.store->shards()) {
    sum += node_.parts.store->find(shard)->state_machine().expired_keys();
  }
  return sum;
}

model::ClusterVersion Reporting::cluster_version() {
  const replica::Replica* const home = node_.replica();
  const model::ClusterVersion now =
      home == nullptr ? model::ClusterVersion() : home->cluster_version();
  // Its first leader raises it before any command.
  return node_.parts.version == nullptr ? now : std::max(now, node_.parts.version->foreseen());
}

bool Reporting::is_catching_up() {
  replica::Replica* const home = node_.replica();
  if (has_caught_up_ || home == nullptr) {
    return false;
  }
  if (end_at_start_.is_none()) {
    end_at_start_ = home->protocol().status().last_index;
  }
  // A joining node knows the leader while its log is still empty. It has caught up when it has
  // applied its own admission.
  const std::shared_ptr<const model::Configuration> applied = home->state_machine().configuration();
  const bool is_admitted = applied == nullptr
                               ? !home->applied().is_none()
                               : std::ranges::count(cluster::all_members(*applied),
                                                    node_.identity.node, &model::Member::id) > 0;
  has_caught_up_ = !home->leader().is_none() && home->applied() >= end_at_start_ && is_admitted;
  return !has_caught_up_;
}

// Hashed: they go into cookies.
gateway::resp::ProcessNames Reporting::process_names() {
  // A cluster that is made anew under the old names and addresses has the old identifier, but other
  // disks. Nodes that differ about the first voter's only take each other's tokens as lost.
  const std::vector<model::Member>& voters = node_.members().voters;
  const model::Incarnation disk = voters.empty() || voters.front().incarnation.is_none()
                                      ? node_.identity.incarnation
                                      : voters.front().incarnation;
  return {
      .cluster = base::hash64("cluster", node_.identity.cluster.value() ^ disk.value()),
      .process = base::hash64("process", node_.options.seed ^ node_.identity.incarnation.value())};
}

std::optional<model::Replication> Reporting::replication_of(model::KeyspaceId keyspace) {
  if (!model::is_partitioned(keyspace)) {
    return model::Replication();
  }
  const model::KeyspaceRecord* const record = node_.parts.router()->map().keyspace(keyspace);
  return record == nullptr ? std::nullopt : std::optional(record->replication);
}

bool Reporting::kill_scripts() {
  bool any = node_.parts.router()->kill_scripts();
  for (const model::ShardId shard : node_.parts.store->shards()) {
    replica::Replica* const replica = node_.parts.store->find(shard);
    any = (replica != nullptr && replica->kill_script()) || any;
  }
  return any;
}

std::vector<gateway::resp::DatabaseFacts> Reporting::databases() {
  std::vector<gateway::resp::DatabaseFacts> out;
  for (const kv::KeyCount& count : node_.parts.keys->counts()) {
    out.push_back(
        {.keys = count.keys, .expiring = count.expiring, .mean_ttl_ms = count.mean_remaining_ms()});
  }
  node_.parts.distribution->cut_counts().fill_in(out);
  return out;
}

gateway::resp::ScriptFacts Reporting::scripts() {
  const std::vector<kv::KeyCount> counts = node_.parts.script_counts->counts();
  return {.loaded = counts[0].keys, .functions = counts[1].keys, .libraries = counts[2].keys};
}

base::Result<std::unique_ptr<gateway::resp::DumpRequest>> Reporting::ask_for_dump() {
  return ask_for_home_dump(node_);
}

admin::NodeFacts Reporting::node_facts() const {
  const Machinery& parts = node_.parts;
  admin::NodeFacts facts;
  facts.name = node_.origin.name;
  facts.id = node_.identity.node;
  facts.version = node_.options.version;
  facts.version_known = node_.options.version_known;
  facts.engine = node_.engine == nullptr ? std::string() : std::string(node_.engine->name);
  facts.uptime_seconds =
      static_cast<double>((node_.now() - node_.started_at).as_milliseconds()) / 1000.0;
  const Addresses where = node_.addresses();
  facts.redis_address = where.redis;
  facts.http_address = where.http;
  facts.redis_tls_address = where.redis_tls;
  facts.http_tls_address = where.http_tls;
  facts.process = node_.environment.process.sample();
  facts.free_disk_bytes = node_.environment.files.free_bytes().value_or(0);
  if (parts.store == nullptr) {
    return facts;
  }
  if (replica::Replica* replica = node_.replica()) {
    facts.replica = replica->status();
    facts.cluster_version = replica->cluster_version();
    facts.leader_name = parts.admin->name_of(replica->leader());
  }
  for (const model::ShardId shard : parts.store->shards()) {
    if (const replica::Replica* piece = parts.store->find(shard); shard != kShard) {
      ++facts.shards.copies;
      facts.shards.led += piece->leads() ? 1 : 0;
      facts.shards.asleep += piece->asleep() ? 1 : 0;
    }
  }
  facts.waiting_for = whom_it_waits_for();
  facts.kept = parts.distribution->kept();
  facts.store = parts.store->status();
  facts.consistency = parts.checks->facts();
  facts.log = parts.log->stats();
  facts.router = parts.router()->status();
  facts.peers = parts.transport->status();
  if (parts.redis != nullptr) {
    facts.redis = &parts.redis->statistics();
    facts.client_memory = parts.redis->memory().status();
  }
  return facts;
}

// Empty while there is a leader.
std::string Reporting::whom_it_waits_for() const {
  const replica::Replica* replica = node_.replica();
  if (replica == nullptr) {
    return forming_.whom_it_waits_for();
  }
  return replica->leader().is_none() ? node::whom_it_waits_for(node_.members(), node_.identity.node,
                                                               node_.parts.transport->status())
                                           .text
                                     : std::string();
}

void Reporting::append_metrics(base::MetricsText& out) const {
  admin::NodeFacts facts = node_facts();
  if (facts.replica.has_value()) {
    admin::CopyCounts& counts = facts.counts.emplace(node_.closed_copies);
    for (const model::ShardId shard : node_.parts.store->shards()) {
      counts.add(*node_.parts.store->find(shard));
    }
    const placement::Overview overview = node_.parts.distribution->overview();
    facts.shards.without_leader = overview.without_leader;
    facts.shards.under_replicated = overview.under_replicated;
    facts.shards.short_of_backups =
        cluster::short_of_backups(node_.parts.router()->map().directory());
    facts.shards.lost_writes = node_.parts.distribution->lost_writes();
  }
  admin::add_metrics(facts, out);
  if (Distribution* const distribution = node_.parts.distribution.get()) {
    admin::add_leaderless_metrics(distribution->leaderless().status(), distribution->router().map(),
                                  out);
  }
  if (node_.parts.checks != nullptr) {
    node_.parts.checks->append_metrics(out);
  }
  node_.environment.process.append_metrics(out);
}

void Reporting::cluster_status(std::move_only_function<void(std::string)> on_done) {
  auto gathering = std::make_shared<Gathering>();
  gathering->on_done = std::move(on_done);
  const admin::NodeFacts own = node_facts();
  gathering->leader = own.leader_name;
  gathering->waiting_for = own.waiting_for;
  cluster::Admin* admin = node_.parts.admin.get();
  const model::Configuration* configuration = admin == nullptr ? nullptr : admin->configuration();
  const model::Configuration& now =
      configuration == nullptr ? node_.origin.members : *configuration;
  for (const model::Member& member : cluster::all_members(now)) {
    const bool learner =
        std::ranges::find(now.learners, member.id, &model::Member::id) != now.learners.end();
    gathering->answers.push_back({.member = member, .learner = learner, .json = {}});
  }
  gathering->missing = gathering->answers.size() + 1;
  for (std::size_t i = 0; i < gathering->answers.size(); ++i) {
    if (gathering->answers[i].member.id == node_.identity.node) {
      gathering->answers[i].json = admin::local_status_json(own);
      gathering->one_less();
      continue;
    }
    admin->ask_status(gathering->answers[i].member.id,
                      [gathering, i](base::Result<std::string> answer) {
                        if (answer.has_value()) {
                          gathering->answers[i].json = std::move(*answer);
                        }
                        gathering->one_less();
                      });
  }
  gathering->one_less();
}

}  // namespace ostraka::node
