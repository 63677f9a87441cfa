#include "cluster/controller/controller.h"

#include "cluster/controller/redundancy.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/directory/reported_bounds.h"
#include "cluster/membership/members.h"
#include "cluster/membership/node_labels.h"
#include "cluster/migration/migration_manager.h"
#include "cluster/rpc/admin_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kInterval = base::Duration::seconds(1);
// The interval between rounds while an operator is waiting.
constexpr base::Duration kOrderInterval = base::Duration::milliseconds(200);
// After this long a node counts as silent. Its replicas are not replaced until --dead-after.
constexpr base::Duration kSilent = base::Duration::seconds(2);
// This long after a node fails, its shards that have a quorum have elected new leaders.
constexpr base::Duration kElections = base::Duration::seconds(5);
// Longer than a restart. Replicas that were being added to a node silent this long go elsewhere.
constexpr base::Duration kRestart = base::Duration::seconds(30);
// Timeout for a step whose result never arrives.
constexpr base::Duration kStepLimit = base::Duration::seconds(15);
// The delay between recording an expected child and requesting the split. By then the meta shard's
// next heartbeat has informed every node, so each can route to the child as soon as it has a
// leader.
constexpr base::Duration kAnnounced = base::Duration::milliseconds(150);
// A newly assigned replica must appear in the group's configuration within this time, or the
// assignment is removed.
constexpr base::Duration kArrival = base::Duration::seconds(20);
// The nodes report at different times, so a shard can seem hot for a moment when the load changes.
constexpr base::Duration kHotFor = base::Duration::seconds(3);

// A node that the group has not admitted yet keeps the role that was planned for it.
void take_roles(model::ShardRecord& shard, const ShardReport& report) {
  std::vector<model::NodeId> log_only;
  for (const model::ReplicaNode& each : shard.replica_nodes) {
    const auto reported = std::ranges::find(report.replicas, each.node, &ReportedReplica::node);
    if (reported != report.replicas.end()
            ? reported->log_only
            : std::ranges::count(shard.log_only_nodes, each.node) > 0) {
      log_only.push_back(each.node);
    }
  }
  std::ranges::sort(log_only);
  shard.log_only_nodes = std::move(log_only);
}

// With a number of log-only replicas, a transfer makes its target a full replica first.
void allow_log_only_leaders(placement::ClusterInfo& cluster_info, const ShardReports& reports) {
  std::set<model::KeyspaceId> by_number;
  for (const model::KeyspaceRecord& keyspace : cluster_info.keyspaces) {
    if (keyspace.log_replicas.contains(model::kAnyZone)) {
      by_number.insert(keyspace.id);
    }
  }
  for (placement::ShardInfo& shard : cluster_info.shards) {
    for (placement::ReplicaInfo& replica : shard.replicas) {
      if (replica.log_only) {
        replica.fit = by_number.contains(shard.keyspace) && reports.is_connected(replica.node);
      }
    }
  }
}

}  // namespace

Controller::Controller(const Parts& parts)
    : parts_(parts), timer_(parts.executor.make_timer([this] { tick(); })) {}

void Controller::begin(AdminService& admin) {
  admin_ = &admin;
  timer_->arm(parts_.executor.now() + kInterval);
}

void Controller::stop() {
  timer_->disarm();
  tasks_.cancel();
}

bool Controller::leads() const {
  const replica::Replica* meta_shard = parts_.store.find(model::kMetaShard);
  return meta_shard != nullptr && meta_shard->leads();
}

void Controller::tick() {
  const base::Instant now = parts_.executor.now();
  const bool is_unlimited = parts_.orders.any() || recovering_;
  timer_->arm(now + (is_unlimited ? kOrderInterval : kInterval));
  if (!leads()) {
    parts_.orders.forget();
    parts_.recovery.forget();
    liveness_.forget();
    arriving_.clear();
    known_.reset();
    announced_.clear();
    present_.clear();
    hot_since_.clear();
    stuck_.forget();
    failed_transfers_.forget();
    balancing_ = false;
    parts_.merge_controller.forget();
    return;
  }
  liveness_.observe();
  std::erase_if(changing_, [now](const auto& each) { return each.second <= now; });
  replica::Replica& meta_shard = *parts_.store.find(model::kMetaShard);
  if (is_reading_ || local_directory_version(meta_shard) == 0) {
    return;
  }
  if (known_.has_value() && known_->version == local_directory_version(meta_shard)) {
    work(*known_);
    return;
  }
  tasks_.spawn(read_and_work());
}

port::Task<> Controller::read_and_work() {
  is_reading_ = true;
  base::Result<ReadDirectory> read = co_await parts_.directory.read();
  is_reading_ = false;
  if (read.has_value() && leads()) {
    known_ = *std::move(read);
    work(*known_);
  }
}

void Controller::work(const ReadDirectory& now) {
  DirectoryChange change = corrections(now);
  placement::ClusterInfo cluster_info = cluster_info_of(now.directory);
  parts_.orders.follow(now.directory, cluster_info, change);
  if (!change.empty()) {
    // Nothing else happens in this round: the next round plans from the corrected directory, or
    // repeats the change.
    tasks_.spawn(parts_.directory.change(now, std::move(change)), [](const base::Status&) {});
    return;
  }
  placement::Limits limits;
  // Higher identifiers are reserved for primary-backup shards.
  limits.split = now.directory.next_shard.value() < model::kFirstPrimaryBackupShard.value() / 2;
  limits.merge = can_merge();
  if (is_electing()) {
    limits.transfers = 0;
  }
  parts_.merge_controller.mark(cluster_info);
  exclude_migrating(cluster_info);
  mark_hot_shards(cluster_info);
  failed_transfers_.mark(cluster_info, parts_.executor.now());
  std::vector<placement::Step> steps = stuck_.removals(cluster_info, parts_.executor.now());
  const placement::Plan plan = placement::plan(cluster_info, limits);
  balancing_ = plan.balancing;
  steps.insert(steps.end(), plan.steps.begin(), plan.steps.end());
  carry_out(now, steps);
}

// Uses the latest reports instead of the averages. An average takes several seconds to follow a new
// load or a split, and longer for some shards than for others, so even loads would seem uneven.
void Controller::mark_hot_shards(placement::ClusterInfo& cluster_info) {
  std::vector<double> loads;
  loads.reserve(cluster_info.shards.size());
  for (const placement::ShardInfo& shard : cluster_info.shards) {
    const ShardReport* const report = report_of(shard.id);
    loads.push_back(report == nullptr ? 0 : static_cast<double>(report->operations));
  }
  const base::Instant now = parts_.executor.now();
  const std::map<model::ShardId, base::Instant> before = std::exchange(hot_since_, {});
  for (const model::ShardId shard : placement::hot_shards(cluster_info, loads, parts_.reactors)) {
    const auto known = before.find(shard);
    hot_since_[shard] = known == before.end() ? now : known->second;
  }
  for (placement::ShardInfo& shard : cluster_info.shards) {
    const auto since = hot_since_.find(shard.id);
    shard.is_hot = since != hot_since_.end() && now - since->second >= kHotFor;
  }
}

// Whether a node has just failed and its shards are electing leaders. A node that received a
// leadership transfer now could soon lead too many shards and have to transfer it back.
bool Controller::is_electing() const {
  return std::ranges::any_of(parts_.store.members(), [this](const model::Member& member) {
    return !parts_.reports.is_connected(member.id) && silence_duration(member.id) < kElections;
  });
}

bool Controller::can_merge() const {
  return parts_.store.find(model::kMetaShard)->cluster_version() >= model::kClusterVersionMerges;
}

const ShardReport* Controller::report_of(model::ShardId shard) const {
  const ReceivedShardReport* heard = parts_.reports.recent_report(shard);
  return heard == nullptr ? nullptr : &heard->report;
}

DirectoryChange Controller::corrections(const ReadDirectory& now) {
  std::vector<model::ShardRecord> shards = now.directory.shards;
  expecting_ = false;
  take_bounds(shards, parts_.reports.heard());
  take_splits(shards, parts_.reports.heard());
  for (model::ShardRecord& shard : shards) {
    if (shard.expected) {
      expecting_ = true;
      // A split is requested only with bounds that the directory has stored. Otherwise a shard
      // could get two changes ahead of the directory, and its reports could not be interpreted.
      const model::ShardRecord* parent = parent_of(shard, shards);
      const bool is_stored =
          parent != nullptr &&
          parent->bounds ==
              now.directory.shards[static_cast<std::size_t>(parent - shards.data())].bounds;
      ask_for_split(shard, is_stored ? parent : nullptr);
      continue;
    }
    announced_.erase(shard.id);
    if (const ShardReport* report = report_of(shard.id);
        report != nullptr && !shard.merged && !is_recovered(now.directory, shard.id)) {
      correct_replica_nodes(shard, *report);
    }
  }
  DirectoryChange change;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    if (shards[i] != now.directory.shards[i]) {
      change.put(shards[i]);
    }
  }
  recovering_ = parts_.recovery.proceed(now.directory, change);
  parts_.merge_controller.clear(now.directory.shards, change);
  return change;
}

// Updates the record's replica list to match the group's configuration.
void Controller::correct_replica_nodes(model::ShardRecord& shard, const ShardReport& report) {
  // The group exists, so a node without a replica must now join as a learner, even a former
  // founder. Empty founders could otherwise elect a leader among themselves.
  shard.initial_members.clear();
  shard.checkpoint.clear();
  std::erase_if(shard.replica_nodes, [&](const model::ReplicaNode& replica_node) {
    // A deposed primary may keep reporting its stale membership.
    return has_left(shard.id, replica_node.node, report) && !is_member_of(shard, replica_node.node);
  });
  for (const ReportedReplica& copy : report.replicas) {
    const model::ReplicaNode replica_node = replica_node_of(copy.node);
    const bool known = std::ranges::find(shard.replica_nodes, copy.node,
                                         &model::ReplicaNode::node) != shard.replica_nodes.end();
    if (!known && !replica_node.incarnation.is_none()) {
      shard.replica_nodes.push_back(replica_node);
    }
  }
  take_roles(shard, report);
}

// A node that is not in the group has either left or is about to join, possibly on another
// controller's order. If it were removed from the directory too early, it would delete a replica
// that the group is about to rely on.
bool Controller::has_left(model::ShardId shard, model::NodeId node, const ShardReport& report) {
  const std::pair key{shard, node};
  if (std::ranges::find(report.replicas, node, &ReportedReplica::node) != report.replicas.end()) {
    arriving_.erase(key);
    present_.insert(key);
    return false;
  }
  const base::Instant now = parts_.executor.now();
  const bool comes =
      present_.erase(key) == 0 && now < arriving_.try_emplace(key, now + kArrival).first->second;
  if (!comes) {
    arriving_.erase(key);
  }
  return !comes;
}

// The split is requested again, with the same child identifier, until the parent's bounds show it.
// Repeating a completed split has no effect.
void Controller::ask_for_split(const model::ShardRecord& child, const model::ShardRecord* parent) {
  const base::Instant now = parts_.executor.now();
  const base::Instant due = announced_.try_emplace(child.id, now + kAnnounced).first->second;
  if (now < due) {
    timer_->arm(due);
    return;
  }
  if (parent != nullptr && report_of(parent->id) != nullptr && !changing_.contains(parent->id)) {
    send({.kind = ShardStepKind::split,
          .shard = parent->id,
          .nodes = {},
          .child = child.id,
          .position = child.bounds.lower,
          .epoch = can_merge() ? parent->bounds.epoch : model::Epoch()},
         fmt::format("shard {}: split, the upper part becomes shard {}", parent->id.value(),
                     child.id.value()));
  }
}

void Controller::hurry() { timer_->arm(parts_.executor.now()); }

void Controller::on_leader_heard(model::ShardId /*shard*/) {
  if (expecting_) {
    hurry();  // clients are waiting for the directory to show the new shard
  }
}

void Controller::carry_out(const ReadDirectory& now, const std::vector<placement::Step>& steps) {
  DirectoryChange change;
  Splits splits;
  const base::Instant limit = parts_.executor.now() + kStepLimit;
  StepsWithReasons after;
  for (const placement::Step& step : steps) {
    ShardStep order{.shard = step.shard, .configuration = step.configuration.value(), .nodes = {}};
    switch (step.kind) {
      case placement::StepKind::add_log_only_learner:
      case placement::StepKind::add_learner: {
        const bool is_log_only = step.kind == placement::StepKind::add_log_only_learner;
        const auto record =
            std::ranges::find(now.directory.shards, step.shard, &model::ShardRecord::id);
        model::ShardRecord wanted = *record;
        if (std::ranges::count(wanted.replica_nodes, replica_node_of(step.node)) == 0) {
          wanted.replica_nodes.push_back(replica_node_of(step.node));  // if not listed yet
        }
        std::erase(wanted.log_only_nodes, step.node);
        if (is_log_only) {
          wanted.log_only_nodes.insert(std::ranges::lower_bound(wanted.log_only_nodes, step.node),
                                       step.node);
        }
        change.put(wanted);
        arriving_[{step.shard, step.node}] = parts_.executor.now() + kArrival;
        order.kind = is_log_only ? ShardStepKind::add_log_only_learner : ShardStepKind::add_learner;
        order.nodes = {replica_node_of(step.node)};
        changing_[step.shard] = limit;
        after.emplace_back(std::move(order), placement::to_text(step));
        continue;
      }
      case placement::StepKind::change_voters:
      case placement::StepKind::set_log_only:
        order.kind = step.kind == placement::StepKind::change_voters ? ShardStepKind::change_voters
                                                                     : ShardStepKind::set_log_only;
        for (const model::NodeId voter : step.voters) {
          order.nodes.push_back(replica_node_of(voter));
        }
        break;
      case placement::StepKind::remove_learner:
        order.kind = ShardStepKind::remove_learner;
        order.nodes = {replica_node_of(step.node)};
        break;
      case placement::StepKind::transfer:
        order.kind = ShardStepKind::transfer;
        order.nodes = {replica_node_of(step.node)};
        break;
      case placement::StepKind::split:
        splits.emplace_back(step.shard, step.position);
        continue;
      case placement::StepKind::merge:
        parts_.merge_controller.merge(step.shard, step.other);
        continue;
    }
    send(order, placement::to_text(step));
  }
  ReadDirectory next = now;
  expect(next.directory, splits, change);
  if (!change.empty()) {
    tasks_.spawn(commit_and_send(std::move(next), std::move(change), std::move(after)));
  }
}

// A node must learn of its new replica before the group sends it anything.
port::Task<> Controller::commit_and_send(ReadDirectory now, DirectoryChange change,
                                         StepsWithReasons steps) {
  const base::Status status = co_await parts_.directory.change(std::move(now), std::move(change));
  for (const auto& [step, reason] : steps) {
    if (status.has_value()) {
      send(step, reason);
    } else {
      changing_.erase(step.shard);
    }
  }
  if (expecting_) {
    hurry();  // to request the splits
  }
}

// The directory lists the child first, so that a node does not mistake its new replica for a
// dropped shard. The next round requests the splits.
void Controller::expect(model::Directory& directory, const Splits& splits,
                        DirectoryChange& change) {
  for (const auto& [id, position] : splits) {
    const auto parent = std::ranges::find(directory.shards, id, &model::ShardRecord::id);
    const model::ShardRecord child = expect_split(directory, *parent, position);
    change.put(child);
    expecting_ = true;
  }
}

void Controller::send(const ShardStep& step, const std::string& reason) {
  parts_.log.write(LogLevel::info, reason);
  ask(step, tasks_.guard([this, step, reason](const base::Status& done) {
    if (step.kind == ShardStepKind::transfer &&
        failed_transfers_.note(step.shard, step.nodes.front().node, !done.has_value(),
                               parts_.executor.now())) {
      parts_.log.write(
          LogLevel::warning,
          fmt::format("shard {}: transfers to node {} keep failing: {}", step.shard.value(),
                      step.nodes.front().node.value(), done.error().to_string()));
    } else if (!done.has_value()) {
      parts_.log.write(LogLevel::debug, reason + ": not done: " + done.error().to_string());
    }
  }));
}

void Controller::ask(ShardStep step, std::move_only_function<void(base::Status)> on_done) {
  if (!leads()) {  // a deposed controller must not send steps under its successor's term
    on_done(base::fail(base::ErrorCode::not_leader));
    return;
  }
  if (can_merge()) {  // older members cannot decode a term in a step
    step.controller = meta_shard_term(parts_.store);
  }
  changing_[step.shard] = parts_.executor.now() + kStepLimit;
  // The caller gets its reply even after stop().
  auto on_reply = [release = tasks_.guard([this, shard = step.shard] { changing_.erase(shard); }),
                   ended = std::move(on_done)](const base::Result<std::string>& done) mutable {
    release();
    ended(done.has_value() ? base::Status() : std::unexpected(done.error()));
  };
  admin_->request_step(parts_.reports.leader_of(step.shard), step, std::move(on_reply));
}

base::Result<std::vector<std::vector<model::ReplicaNode>>> Controller::choose_initial_members(
    const model::Directory& directory, const model::KeyspaceRecord& keyspace,
    std::size_t shards) const {
  std::set<model::NodeId> connected{parts_.self};
  for (const peer::PeerConnectionStatus& peer : parts_.transport.status()) {
    if (peer.connected) {
      connected.insert(peer.id);
    }
  }
  placement::ClusterInfo cluster_info = cluster_info_of(directory);
  // A new controller briefly counts every member as alive, even one that is long dead.
  for (placement::NodeInfo& node : cluster_info.nodes) {
    node.alive = node.alive && connected.contains(node.id);
  }
  return choose_founders(std::move(cluster_info), parts_.store.members(), keyspace, shards);
}

bool Controller::is_cut_off_from(model::NodeId node) const {
  // The others notice a real failure a few seconds later than this node.
  return liveness_.silence_of(node) >= kElections && liveness_.absence_of(node) < kSilent;
}

placement::ClusterInfo Controller::cluster_info_of(const model::Directory& directory) const {
  placement::ClusterInfo cluster_info;
  cluster_info.keyspaces = directory.keyspaces;
  cluster_info.balancing = balancing_;
  const auto hosts = shared_hosts(parts_.store.members(), directory);
  for (const model::Member& member : parts_.store.members()) {
    placement::NodeInfo& node = cluster_info.nodes.emplace_back();
    node.id = member.id;
    const base::Duration silence = silence_duration(member.id);
    // A replica cannot be assigned to a node whose incarnation is unknown.
    node.alive = silence < kSilent && !member.incarnation.is_none();
    node.away = silence >= std::min(kRestart, parts_.dead_after);
    node.declared_dead = liveness_.absence_of(member.id) >= parts_.dead_after;
    const auto record = std::ranges::find(directory.nodes, member.id, &model::NodeRecord::id);
    if (record != directory.nodes.end()) {
      node.labels = record->labels;
      node.draining = record->draining;
      node.capacity = capacity_in(record->labels).value_or(1);
    }
    if (const auto host = hosts.find(member.id); host != hosts.end()) {
      node.labels.insert(std::pair(kHostLabel, host->second));
    }
    if (const NodeReport* report = parts_.nodes.of(member.id)) {
      // Relative to one core, because nearly all of a node's work runs on one thread.
      node.cpu = std::min(static_cast<double>(report->cpu) / 1000, 1.0);
      node.disk_used = report->disk_used;
      node.disk_free = report->disk_free;
    }
  }
  for (const model::ShardRecord& record : directory.shards) {
    if (record.expected) {
      cluster_info.shards.back().changing = true;  // its parent precedes it
    } else if (!record.merged) {
      cluster_info.shards.push_back(cluster_info_of(record));
    }
  }
  allow_log_only_leaders(cluster_info, parts_.reports);
  return cluster_info;
}

placement::ShardInfo Controller::cluster_info_of(const model::ShardRecord& record) const {
  placement::ShardInfo shard;
  shard.id = record.id;
  shard.keyspace = record.bounds.keyspace;
  const ShardReport* report = report_of(record.id);
  if (report == nullptr) {
    for (const model::ReplicaNode& replica_node : record.replica_nodes) {
      shard.replicas.push_back({.node = replica_node.node});
    }
    return shard;  // no leader
  }
  shard.configuration = model::LogIndex(report->configuration);
  shard.leader = parts_.reports.leader_of(record.id);
  shard.bytes = report->bytes;
  shard.change_log_bytes = report->change_log_bytes;
  shard.reads = parts_.reports.heard().at(record.id).operations;
  shard.changing = changing_.contains(record.id);
  if (!report->split_at.empty()) {
    shard.split_at = report->split_at;
  }
  for (const ReportedReplica& copy : report->replicas) {
    shard.replicas.push_back({.node = copy.node,
                              .voter = copy.votes,
                              .caught_up = copy.is_current && copy.answers,
                              .fit = !copy.unfit && parts_.reports.is_connected(copy.node),
                              .log_only = copy.log_only,
                              .has_gap = copy.has_gap});
  }
  return shard;
}

model::ReplicaNode Controller::replica_node_of(model::NodeId node) const {
  const std::vector<model::Member>& members = parts_.store.members();
  const auto at = std::ranges::find(members, node, &model::Member::id);
  return {.node = node,
          .incarnation = at == members.end() ? model::Incarnation{} : at->incarnation};
}

}  // namespace ostraka::cluster
