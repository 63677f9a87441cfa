#include "cluster/agent/replica_manager.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "cluster/controller/unsafe_recovery.h"
#include "cluster/shared_storage/recovery/checkpoint_loader.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"
#include "routing/router/router.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace ostraka::cluster {
namespace {

// The first founder, or the leader of a split shard's parent, repeats its campaign until the other
// replicas exist. After the limit, any replica may lead. The pause starts short because clients of
// the new shard are waiting, and grows by half each time so that a slow machine does not restart
// the election forever.
constexpr base::Duration kCampaignPause = base::Duration::milliseconds(4);
constexpr base::Duration kCampaignLimit = base::Duration::seconds(3);
// How long replicas wait for the directory after startup. They then serve the data on disk.
constexpr base::Duration kDirectoryWaitMax = base::Duration::seconds(10);
// Replicas created per turn; a batch takes a few milliseconds.
constexpr std::size_t kBegunAtOnce = 32;
// While this many new replicas have not quiesced, the next batch waits, for kUnquiescedLimit at
// most. A group quiesces only when all its replicas exist, and thousands of active groups would
// keep the nodes too busy to create them.
constexpr std::size_t kUnquiescedMax = 256;
constexpr model::LogIndex kUsed{8};  // a longer log contains client commands
constexpr base::Duration kUnquiescedPause = base::Duration::milliseconds(10);
constexpr base::Duration kUnquiescedLimit = base::Duration::milliseconds(400);
// An older directory is read again before more replicas are created.
constexpr base::Duration kDirectoryAge = base::Duration::milliseconds(500);
// Matches how long routers wait for a shard that has left their map.
constexpr base::Duration kClosedStay = base::Duration::seconds(1);
constexpr std::size_t kStatelessReportedMax = 256;
// In a normal move the evidence for a deletion arrives sooner, so the operator gets no warning.
constexpr base::Duration kReportRetainedAfter = base::Duration::seconds(5);

std::shared_ptr<const model::Configuration> founders_of(const model::ShardRecord& record) {
  auto initial_members = std::make_shared<model::Configuration>();
  for (const model::ReplicaNode& replica_node : record.initial_members) {
    initial_members->voters.push_back(
        {.id = replica_node.node,
         .incarnation = replica_node.incarnation,
         .name = {},
         .peer_address = {},
         .is_log_only = std::ranges::binary_search(record.log_only_nodes, replica_node.node)});
  }
  std::ranges::sort(initial_members->voters, {}, &model::Member::id);
  return initial_members;
}

bool has(const std::vector<model::ReplicaNode>& replica_nodes, const model::ReplicaNode& one) {
  return std::ranges::find(replica_nodes, one) != replica_nodes.end();
}

// DivergedReplicas deletes such a replica after saving its lost writes. A replica knows that it has
// diverged before its deletion is due: the directory that suspended it also gave it the current
// primary-backup configuration.
bool holds_lost_writes(const replica::Replica* copy) {
  return copy != nullptr && copy->protocol().status().diverged_after.has_value();
}

}  // namespace

ReplicaManager::ReplicaManager(Parts parts)
    : parts_(std::move(parts)),
      begin_timer_(parts_.executor.make_timer([this] { begin_next_batch(); })),
      campaigns_timer_(parts_.executor.make_timer([this] { campaign(); })) {}

void ReplicaManager::stop() {
  begin_timer_->disarm();
  campaigns_timer_->disarm();
}

void ReplicaManager::open_stored() {
  // A stored replica may have been replaced while this node was down. Together with a stale replica
  // on another returning node, it could revive the old group.
  const std::vector<model::ShardId> stored = parts_.store.stored_keyspace_shards();
  if (!stored.empty()) {
    ignore_messages_until_ = parts_.executor.now() + kDirectoryWaitMax;
    parts_.store.set_suspended(true);
  }
  // A log without state belongs either to a child whose parent will recreate the state, or to an
  // interrupted deletion. The directory shows which.
  for (const model::ShardId shard : stored) {
    static_cast<void>(open(shard, nullptr, std::nullopt));
  }
}

bool ReplicaManager::open(model::ShardId shard,
                          const std::shared_ptr<const model::Configuration>& initial_members,
                          const std::optional<model::ShardBounds>& bounds) {
  const base::Status opened =
      parts_.store.open_keyspace_shard(shard, initial_members, bounds, parts_.state);
  if (opened.has_value()) {
    return true;
  }
  if (opened.error().code == base::ErrorCode::already_exists ||
      opened.error().code == base::ErrorCode::busy) {
    waits_ = waits_ || parts_.store.find(shard) == nullptr;
    return true;
  }
  if (opened.error().code == base::ErrorCode::not_found) {
    return false;
  }
  parts_.log.write(
      LogLevel::error,
      fmt::format(
          "the local replica of shard {} stays closed: {}; the other replicas serve the shard",
          shard.value(), opened.error().to_string()));
  return true;
}

void ReplicaManager::follow(model::Directory read) {
  note_closed(read);
  directory_ = std::move(read);
  begun_ = 0;
  read_at_ = parts_.executor.now();
  waits_ = false;
  begin_next_batch();
  std::set<model::ShardId> here;
  for (const model::ShardId shard : parts_.store.shards()) {
    here.insert(shard);
  }
  for (const model::ShardId shard : parts_.store.stored_keyspace_shards()) {
    here.insert(shard);
  }
  const std::set<model::ShardId> given = assigned(here);
  const std::vector<model::ShardId> silenced = std::exchange(pending_deletion_, {});
  const std::map<model::ShardId, RetainedReplica> retained_before = std::exchange(retained_, {});
  for (const model::ShardId shard : here) {
    // A shard that was split off after this directory was read is not listed in it.
    const bool is_surplus = shard != model::kMetaShard && !given.contains(shard) &&
                            model::shard_number_of(shard) < directory_.next_shard &&
                            !planted(base::PlantedBug::node_old_copies_stay);
    if (is_salvaged(shard)) {
      given.contains(shard) ? pending_deletion_.push_back(shard) : release(shard, retained_before);
    } else if (is_surplus && (closed_.contains(shard) || is_needed(shard, directory_))) {
      waits_ = true;
    } else if (is_surplus && may_be_reassigned(shard) &&
               (!std::ranges::binary_search(silenced, shard) ||
                holds_lost_writes(parts_.store.find(shard)))) {
      pending_deletion_.push_back(shard);
    } else if (is_surplus) {
      release(shard, retained_before);
    }
  }
  waits_ = waits_ || !pending_deletion_.empty();
  parts_.store.set_suspended(pending_deletion_);
  listen(base::Instant::never());  // the open replicas may now take part in their groups
}

std::set<model::ShardId> ReplicaManager::assigned(const std::set<model::ShardId>& here) const {
  const model::Directory& directory = directory_;
  std::set<model::ShardId> given;
  const model::ShardRecord* heir = nullptr;
  for (const model::ShardRecord& record : directory.shards) {
    heir = record.merged || record.expected ? heir : &record;
    // Without a local replica of the absorbing shard, nothing here will take over the merged
    // shard's keys. The leftover would only block a new replica, whose snapshot includes them.
    const bool is_left_over = record.merged && heir != nullptr &&
                              (!here.contains(heir->id) || has_split_off(*heir, record));
    if (has(record.replica_nodes, parts_.self) && !is_left_over) {
      given.insert(record.id);
    }
  }
  for (const model::RecoveryRecord& recovery : directory.recoveries) {
    if (recovery.survivor == parts_.self) {
      given.insert(recovery.successor);
    }
  }
  return given;
}

// The left shard was split again at the old bound, and its replica here is past that split.
bool ReplicaManager::has_split_off(const model::ShardRecord& left,
                                   const model::ShardRecord& merged) const {
  replica::Replica* copy = parts_.store.find(left.id);
  return copy != nullptr && !left.bounds.holds(merged.bounds.lower) &&
         copy->state_machine().bounds() == left.bounds && left.bounds.epoch > merged.bounds.epoch;
}

bool ReplicaManager::is_salvaged(model::ShardId shard) const {
  replica::Replica* copy = parts_.store.find(shard);
  return copy != nullptr && store::is_salvaged(copy->state_machine());
}

void ReplicaManager::release(model::ShardId shard,
                             const std::map<model::ShardId, RetainedReplica>& retained_before) {
  replica::Replica* copy = parts_.store.find(shard);
  OSTRAKA_ASSERT(shard != model::kMetaShard, "every member has a replica of the meta shard");
  SurplusReplica surplus{.shard = shard, .is_open = copy != nullptr};
  if (copy != nullptr) {
    const kv::StateMachine& state = copy->state_machine();
    surplus.bounds = state.bounds();
    surplus.is_absorbed = state.freeze().has_value() && state.freeze()->absorbed;
    surplus.is_salvaged = store::is_salvaged(state);
    surplus.is_log_only = state.is_log_only();
  }
  if (surplus.is_salvaged) {
    const model::KeyspaceId keyspace = surplus.bounds->keyspace;
    if (std::ranges::find(directory_.keyspaces, keyspace, &model::KeyspaceRecord::id) !=
        directory_.keyspaces.end()) {
      listed_.insert(keyspace);
    }
    surplus.was_listed = listed_.contains(keyspace);
  }
  std::string reason = reason_to_keep(surplus, directory_, parts_.self.node, parts_.report_of);
  if (reason.empty()) {
    parts_.log.write(LogLevel::info, fmt::format("deleting the replica of shard {}: it has moved "
                                                 "to other nodes, or its keyspace was dropped",
                                                 shard.value()));
    parts_.store.delete_keyspace_shard(shard);
    stateless_.erase(shard);
    return;
  }
  pending_deletion_.push_back(shard);  // stale replicas must not form a second group
  const base::Instant now = parts_.executor.now();
  const auto before = retained_before.find(shard);
  RetainedReplica& kept = retained_[shard];
  kept = before == retained_before.end() ? RetainedReplica{.since = now, .reason = {}}
                                         : before->second;
  kept.reason = std::move(reason);
  if (now - kept.since >= kReportRetainedAfter && !std::exchange(kept.is_reported, true)) {
    parts_.log.write(LogLevel::warning,
                     fmt::format("keeping the replica of shard {}, which may be the last one: {}",
                                 shard.value(), kept.reason));
  }
}

std::map<model::ShardId, std::string> ReplicaManager::kept() const {
  std::map<model::ShardId, std::string> reasons;
  for (const auto& [shard, kept] : retained_) {
    if (kept.is_reported) {
      reasons[shard] = kept.reason;
    }
  }
  return reasons;
}

std::vector<model::ShardId> ReplicaManager::stateless() const {
  std::vector<model::ShardId> shards;
  for (const model::ShardId shard : stateless_) {
    // A parent's replay may have recreated the state.
    if (shards.size() < kStatelessReportedMax && parts_.store.find(shard) == nullptr) {
      shards.push_back(shard);
    }
  }
  return shards;
}

// The shards of a migration's source reject all commands. If they were deleted at once,
// commands already in their logs would end with an unknown outcome instead of a rejection.
void ReplicaManager::note_closed(const model::Directory& next) {
  const base::Instant now = parts_.executor.now();
  std::erase_if(closed_, [now](const auto& each) { return each.second <= now; });
  for (const model::KeyspaceRecord& keyspace : directory_.keyspaces) {
    if ((keyspace.database >= router::kDefaultDatabases &&
         keyspace.phase == model::MigrationPhase::serving) ||
        std::ranges::find(next.keyspaces, keyspace.id, &model::KeyspaceRecord::id) !=
            next.keyspaces.end()) {
      continue;
    }
    for (const model::ShardRecord& record : directory_.shards) {
      if (record.bounds.keyspace == keyspace.id) {
        closed_[record.id] = now + kClosedStay;
      }
    }
  }
}

// The shard may have been reassigned to this node since the directory was read, and the replica may
// have acknowledged entries. It is therefore suspended before deletion: a read that starts after
// the suspension would show the assignment.
bool ReplicaManager::may_be_reassigned(model::ShardId shard) const {
  const auto record = std::ranges::find(directory_.shards, shard, &model::ShardRecord::id);
  return record != directory_.shards.end() && !record->merged;
}

bool ReplicaManager::is_missing(const model::ShardRecord& record) const {
  return has(record.replica_nodes, parts_.self) && !record.expected && !record.merged &&
         !is_recovered(directory_, record.id) && parts_.store.find(record.id) == nullptr &&
         (!parts_.is_witness() ||
          std::ranges::binary_search(record.log_only_nodes, parts_.self.node));
}

void ReplicaManager::begin_next_batch() {
  const base::Instant now = parts_.executor.now();
  std::erase_if(recently_started_, [this](model::ShardId shard) {
    const replica::Replica* const copy = parts_.store.find(shard);
    return copy == nullptr || copy->quiesced() || copy->applied() > kUsed;
  });
  if (recently_started_.size() >= kUnquiescedMax && now - begun_at_ < kUnquiescedLimit) {
    begin_timer_->arm(now + kUnquiescedPause);
    return;
  }
  begun_at_ = now;
  std::optional<std::vector<LocalRange>> held;
  std::size_t count = 0;
  for (; begun_ < directory_.shards.size(); ++begun_) {
    const model::ShardRecord& record = directory_.shards[begun_];
    if (!is_missing(record)) {
      continue;
    }
    if (count == kBegunAtOnce) {
      begin_timer_->arm(now);
      return;
    }
    if (now - read_at_ > kDirectoryAge) {
      waits_ = true;
      return;
    }
    if (!held) {
      held = local_ranges();
    }
    // A replica that is being deleted may overlap this key range.
    if (parts_.store.is_deleting() || is_held(record, *held)) {
      waits_ = true;
      continue;
    }
    begin(record, *held);
    recently_started_.push_back(record.id);
    held->push_back({.bounds = record.bounds});
    ++count;
  }
}

void ReplicaManager::listen(base::Instant now) {
  if (now >= ignore_messages_until_) {
    ignore_messages_until_ = base::Instant::never();
    parts_.store.set_suspended(false);
  }
}

// The shard was merged, but the local replica of the absorbing shard has not applied the merge: it
// was down, or is replaying its log. The directory alone does not prove that any other replica of
// these keys is durable yet.
bool ReplicaManager::is_needed(model::ShardId merged, const model::Directory& directory) const {
  replica::Replica* copy = parts_.store.find(merged);
  const std::optional<model::ShardBounds> bounds =
      copy == nullptr ? std::nullopt : copy->state_machine().bounds();
  return std::ranges::any_of(directory.shards, [&](const model::ShardRecord& record) {
    replica::Replica* heir = parts_.store.find(record.id);
    if (heir == nullptr || record.expected || record.merged ||
        !has(record.replica_nodes, parts_.self)) {
      return false;
    }
    const std::optional<model::ShardBounds>& held = heir->state_machine().bounds();
    return held.has_value() && held->epoch < record.bounds.epoch &&
           (!bounds.has_value() ||
            (record.bounds.keyspace == bounds->keyspace && record.bounds.holds(bounds->lower)));
  });
}

bool ReplicaManager::is_merged_away(model::ShardId shard) const {
  const auto kept = retained_.find(shard);
  return kept != retained_.end() && kept->second.is_reported && !may_be_reassigned(shard) &&
         !is_salvaged(shard);
}

std::vector<ReplicaManager::LocalRange> ReplicaManager::local_ranges() const {
  std::vector<LocalRange> held;
  for (const model::ShardId shard : parts_.store.shards()) {
    const kv::StateMachine& state = parts_.store.find(shard)->state_machine();
    if (state.bounds().has_value() && !(state.freeze().has_value() && state.freeze()->absorbed)) {
      held.push_back({.bounds = *state.bounds(), .is_merged_away = is_merged_away(shard)});
    }
  }
  for (const auto& [shard, bounds] : parts_.loader().written()) {
    held.push_back({.bounds = bounds});
  }
  return held;
}

// Whether another local replica still covers these keys, because it lags and has not applied a
// split. The entries that it has yet to apply would overwrite the new shard's newer data. A replica
// that does not know its bounds yet, after a restart or its creation, may be such a parent.
bool ReplicaManager::is_held(const model::ShardRecord& wanted,
                             const std::vector<LocalRange>& held) const {
  const model::ShardBounds& keys = wanted.bounds;
  // A merged replica is kept until its successor has a majority, which may need this node. So the
  // successor is created beside it, and the successor's snapshot replaces it.
  const auto is_in_the_way = [&keys](const LocalRange& other) {
    const bool is_replaced =
        other.is_merged_away && other.bounds.epoch < keys.epoch && other.bounds.lower >= keys.lower;
    return overlap(other.bounds, keys) && !is_replaced;
  };
  if (std::ranges::any_of(held, is_in_the_way)) {
    return true;
  }
  if (keys.epoch <= model::Epoch(1)) {
    return false;  // never part of another shard
  }
  return std::ranges::any_of(directory_.shards, [&](const model::ShardRecord& other) {
    const bool may_be_its_parent = other.bounds.keyspace == keys.keyspace && other.id < wanted.id &&
                                   other.bounds.lower < keys.lower;
    replica::Replica* copy = may_be_its_parent ? parts_.store.find(other.id) : nullptr;
    // A log-only replica gets keys only from a state that is past the split.
    return copy != nullptr && !copy->state_machine().bounds().has_value() &&
           !(copy->is_log_only() && copy->protocol().configuration().is_log_only(parts_.self.node));
  });
}

// The rows of a replaced replica would hide those in the checkpoint's tables.
bool ReplicaManager::begin_from_checkpoint(const model::ShardRecord& record,
                                           const std::vector<LocalRange>& held) {
  const auto overlaps = [&record](const LocalRange& other) {
    return overlap(other.bounds, record.bounds);
  };
  if (record.checkpoint.empty() || !has(record.initial_members, parts_.self) ||
      std::ranges::binary_search(record.log_only_nodes, parts_.self.node) ||
      std::ranges::any_of(held, overlaps) || parts_.store.has_shard(record.id) == true) {
    return false;
  }
  const bool leads = record.initial_members.front() == parts_.self;
  parts_.loader().load(directory_, record, founders_of(record), [this, leads, shard = record.id] {
    // The shard may have been deleted meanwhile, or lost in a restart of the engine.
    if (parts_.store.has_shard(shard) == true && open(shard, nullptr, std::nullopt) && leads) {
      ask_to_lead(shard);
    }
  });
  waits_ = true;
  return true;
}

void ReplicaManager::begin(const model::ShardRecord& record, const std::vector<LocalRange>& held) {
  if (begin_from_checkpoint(record, held)) {
    return;
  }
  const bool founds = has(record.initial_members, parts_.self) && record.checkpoint.empty();
  const bool whole =
      open(record.id, founds ? founders_of(record) : nullptr,
           founds ? std::optional(record.bounds) : std::optional<model::ShardBounds>());
  if (!whole && parts_.store.has_lost_state(record.id)) {
    // An empty replica in its place could vote twice in a term, or elect a leader that lacks
    // acknowledged writes.
    if (stateless_.insert(record.id).second) {
      parts_.log.write(LogLevel::error,
                       fmt::format("the replica of shard {} has lost its state; it stays closed "
                                   "until the controller has replaced it",
                                   record.id.value()));
    }
    return;
  }
  if (!whole) {
    parts_.store.delete_keyspace_shard(record.id);  // recreated when the deletion ends
    return;
  }
  if (founds && record.initial_members.front() == parts_.self && !record.primary_config) {
    ask_to_lead(record.id);
  }
}

void ReplicaManager::on_split(model::ShardId shard, model::ShardId child) {
  const replica::Replica* parent = parts_.store.find(shard);
  if (parent != nullptr && parent->leads()) {
    ask_to_lead(child);
  }
}

void ReplicaManager::ask_to_lead(model::ShardId shard) {
  const base::Instant now = parts_.executor.now();
  // A longer lease means longer round trips, and each campaign discards the replies to the last.
  const model::Timeouts& timeouts = directory_.settings.timeouts;
  campaigns_[shard] = {
      .until = now + kCampaignLimit,
      .next = now,
      .pause = timeouts.lease_ms == model::kLeaseMsDefault ? kCampaignPause : timeouts.lease() / 2};
  campaigns_timer_->arm(now);
}

void ReplicaManager::campaign() {
  const base::Instant now = parts_.executor.now();
  std::erase_if(campaigns_, [this, now](const auto& each) {
    const replica::Replica* replica = parts_.store.find(each.first);
    return replica == nullptr || !replica->leader().is_none() || now >= each.second.until;
  });
  base::Instant next = base::Instant::never();
  for (auto& [shard, campaign] : campaigns_) {
    if (campaign.next <= now) {
      parts_.store.find(shard)->campaign();
      campaign.next = now + campaign.pause;
      campaign.pause = campaign.pause * 3 / 2;
    }
    next = std::min(next, campaign.next);
  }
  campaigns_timer_->arm(next);
}

}  // namespace ostraka::cluster
