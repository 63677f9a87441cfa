#include "replication/replica/health/health.h"

#include "base/planted_bug.h"
#include "codec/command/operation.h"
#include "codec/txn/steps.h"
#include "model/replication_descriptor.h"
#include "model/shard_id_ranges.h"

#include <algorithm>
#include <utility>

namespace ostraka::replica {
namespace {

// How often a slow log is probed and a transfer target is sought.
constexpr base::Duration kInterval = base::Duration::milliseconds(500);
// A timer that fires this late means that the process was paused, not that its log hung.
constexpr base::Duration kLateTimer = base::Duration::milliseconds(200);
// By then a new leader has heard the others' health. Transferring earlier would let two unfit nodes
// pass leadership back and forth forever.
constexpr base::Duration kHealthExchangeTime = base::Duration::milliseconds(200);
// The source shard of a merge is usually ready immediately, or after a restart once it is replayed.
constexpr base::Duration kLacksShardMin = base::Duration::seconds(1);
// By then a new leader knows how much of its log each follower has.
constexpr base::Duration kCatchUpMax = base::Duration::seconds(2);
// A leader that cannot apply its log tries transfers for this long before it forces an election.
constexpr base::Duration kTransferTimeLimit = base::Duration::seconds(5);
// An unfit voter does not say whether it is slow or damaged. It is tried only this often, or
// damaged replicas would pass the leadership around forever.
constexpr base::Duration kUnfitRetry = base::Duration::seconds(60);

bool needs_snapshot(const protocol::ProtocolStatus& status, model::NodeId node) {
  const auto peer = std::ranges::find(status.peers, node, &protocol::PeerStatus::id);
  return peer != status.peers.end() && peer->match.next() < status.first_index;
}

// With MVCC retention, a flush ends by copying every key, which would stall on a full disk.
bool begins_flush(base::ByteView command) {
  codec::Operation first;
  return codec::CommandReader(command).next(first).value_or(false) &&
         first.code == codec::OpCode::shard_lock && !codec::UnlockShardStep::matches(first) &&
         codec::LockShardStep::decode(first).flushes;
}

}  // namespace

void Health::start() {
  disk_full_timer_ = env_.executor.make_timer([this] { transfer_if_disk_full(); });
  check_timer_ = env_.executor.make_timer([this] { check(); });
}

void Health::stop() {
  disk_full_timer_.reset();
  check_timer_.reset();
}

void Health::on_role_change() {
  role_since_ = env_.executor.now();
  transferring_since_.reset();
  if (!reported_.fit() || leads_without_data()) {
    check_soon();
  }
}

// The timer runs only while a write is pending or the node is unfit.
void Health::watch_log() {
  if (!is_watching_ && check_timer_ != nullptr) {
    is_watching_ = true;
    check_due_ = env_.time.now() + env_.options.log_slow_min;
    check_timer_->arm(check_due_);
  }
}

void Health::check() {
  const base::Instant now = env_.executor.now();
  env_.time.advance(now);
  if (now - check_due_ > kLateTimer) {
    measured_from_ = now;
  }
  const bool waits = !env_.log_writer.idle() && !log_full_;
  const base::Instant begun =
      waits ? std::max(env_.log_writer.oldest().begun, measured_from_) : now;
  if (now - begun >= env_.options.log_slow_min) {
    is_slow_ = true;
    slow_at_ = now;
  } else if (now - slow_at_ >= env_.options.log_recovery_period) {
    is_slow_ = false;
  }
  report_fitness();
  if (damage_.has_value() && !env_.state.leads() && !env_.state.leader().is_none()) {
    // The reads may be waiting for entries that this state machine cannot apply.
    env_.reads.fail_all(base::ErrorCode::not_leader);
  }
  const bool is_healthy = reported_.fit() && !leads_without_data();
  is_watching_ = waits || !is_healthy;
  if (!is_watching_) {
    return;
  }
  check_due_ = now + kInterval;
  if (is_healthy) {
    check_due_ = begun + env_.options.log_slow_min;
  } else {
    transfer_if_unhealthy();
    probe_log();
  }
  check_timer_->arm(check_due_);
}

// Catches a slow write that ended between two checks.
void Health::on_write_durable(base::Instant begun) {
  if (!is_slow_) {
    return;
  }
  const base::Instant now = env_.executor.now();
  if (now - std::max(begun, measured_from_) >= env_.options.log_slow_min) {
    slow_at_ = now;
  }
}

// The shard may see no writes for a long time, and only a write shows that the disk has recovered.
void Health::probe_log() {
  if (is_slow_ && env_.log_writer.idle() && !env_.snapshots.is_resetting_log() &&
      env_.state.is_running()) {
    env_.log_writer.probe();
  }
}

void Health::report_fitness() {
  const LeaderHealth now{.slow = is_slow_,
                         .damaged = damage_.has_value() || env_.apply_loop.held(),
                         .lacks_shard = lacks_shard(),
                         .transferee = {}};
  if (now.slow == reported_.slow && now.damaged == reported_.damaged &&
      now.lacks_shard == reported_.lacks_shard) {
    return;
  }
  reported_ = now;
  transferring_since_.reset();
  tell_protocol();
  env_.host.on_leader_health(env_.shard, now);
}

void Health::tell_protocol() {
  env_.driver.feed(
      protocol::DiskSpace{.full = disk_full_, .unfit = !reported_.fit() || is_log_only_});
}

void Health::set_log_only(bool is_log_only) {
  is_log_only_ = is_log_only;
  tell_protocol();
}

void Health::on_merge_source_missing() {
  const base::Instant now = env_.executor.now();
  if (now - lacked_at_ >= kLacksShardMin) {
    lacks_since_ = now;
  }
  lacked_at_ = now;
  if (lacks_shard() && !reported_.lacks_shard) {
    check_soon();
  }
}

bool Health::lacks_shard() const {
  return env_.executor.now() - lacked_at_ < kLacksShardMin &&
         lacked_at_ - lacks_since_ >= kLacksShardMin;
}

// A slow leader transfers only to a voter that has stored entries which this log has not. If all
// disks are slow there is no such voter, and leadership stays. That condition does not apply to
// damaged data, which says nothing about the log.
void Health::transfer_if_unhealthy() {
  if (!env_.state.leads()) {
    reported_.transferee = {};
    return;
  }
  if (env_.executor.now() - role_since_ < kHealthExchangeTime ||
      planted(base::PlantedBug::replica_unfit_leader_stays)) {
    return;
  }
  const bool stores = !is_slow_ || planted(base::PlantedBug::replica_hands_to_anybody);
  const model::LogIndex above = stores ? model::LogIndex{} : env_.protocol.status().durable_index;
  const model::NodeId transferee = env_.work.transferee(above);
  if (transferee.is_none()) {
    transferring_since_.reset();
    if (reported_.damaged || reported_.lacks_shard || leads_without_data()) {
      try_unfit_voter();
    }
    return;
  }
  if (reported_.fit()) {
    return;  // it is log-only, so LeaderMaintenance hands over
  }
  transferring_since_ = transferring_since_.value_or(env_.executor.now());
  if (std::exchange(reported_.transferee, transferee) != transferee) {
    env_.host.on_leader_health(env_.shard, reported_);
  }
  ++env_.counters.handed_over;
  if (is_transfer_stuck(transferee)) {
    env_.driver.feed(protocol::StepDown{});
    return;
  }
  env_.driver.feed(protocol::TransferLeadership{env_.driver.next_request(), transferee});
}

// With shared storage, such a leader loads the checkpoint instead.
bool Health::leads_without_data() const {
  return is_log_only_ && env_.state.leads() && !model::has_shared_storage(env_.shard);
}

// A full voter that was not tried recently, or whose transfer may still be under way.
model::NodeId Health::untried_voter() const {
  const base::Instant now = env_.executor.now();
  const protocol::ProtocolStatus status = env_.protocol.status();
  for (const protocol::PeerStatus& peer : status.peers) {
    const auto tried = tried_at_.find(peer.id);
    const bool is_due = tried == tried_at_.end() || now - tried->second >= kUnfitRetry ||
                        (tried->second > role_since_ && now - tried->second < kTransferTimeLimit);
    if (is_due && peer.unfit && peer.id != env_.self && !peer.learner && peer.recently_active &&
        !peer.disk_full && !needs_snapshot(status, peer.id) &&
        !env_.protocol.configuration().is_log_only(peer.id)) {
      return peer.id;
    }
  }
  return {};
}

void Health::try_unfit_voter() {
  const base::Instant now = env_.executor.now();
  std::erase_if(tried_at_, [now](const auto& each) { return now - each.second >= kUnfitRetry; });
  if (const model::NodeId voter = untried_voter(); !voter.is_none()) {
    tried_at_.try_emplace(voter, now);
    ++env_.counters.handed_over;
    env_.driver.feed(protocol::TransferLeadership{env_.driver.next_request(), voter});
  }
}

bool Health::is_transfer_stuck(model::NodeId transferee) const {
  const base::Instant now = env_.executor.now();
  // Damaged data yields no snapshot. In Multi-Paxos the others may hold those slots under an older
  // ballot, and recover them in an election.
  if (damage_.has_value() && now - role_since_ >= kCatchUpMax &&
      needs_snapshot(env_.protocol.status(), transferee)) {
    return true;
  }
  // A transfer is refused during a membership change, whose quorum may wait for such a snapshot. A
  // primary keeps trying, because a failover could lose its asynchronous writes.
  return (reported_.damaged || reported_.lacks_shard) &&
         model::descriptor_of(env_.shard).uses_consensus_engine &&
         now - transferring_since_.value_or(now) >= kTransferTimeLimit;
}

bool Health::has_other_voters() const {
  const model::Configuration& now = env_.protocol.configuration();
  const auto is_other = [this](const model::Member& voter) { return voter.id != env_.self; };
  return std::ranges::any_of(now.voters, is_other) ||
         std::ranges::any_of(now.voters_outgoing, is_other);
}

// Deferred, because the caller is in the middle of a read, an apply or a step.
void Health::check_soon() {
  if (check_timer_ != nullptr) {
    is_watching_ = true;
    check_due_ = env_.executor.now();
    check_timer_->arm(check_due_);
  }
}

base::ErrorCode Health::on_damage(const base::Error& error) {
  if (!damage_.has_value()) {
    damage_ = error;
    check_soon();
    env_.host.on_damaged(env_.shard, error);
  }
  const bool others = env_.state.leads()
                          ? !env_.work.transferee({}).is_none() || !untried_voter().is_none()
                          : !env_.state.leader().is_none();
  return others ? base::ErrorCode::not_leader : error.code;
}

void Health::set_damaged(bool damaged) {
  if (!damaged) {
    damage_.reset();
  } else if (!damage_.has_value()) {
    damage_ = base::Error{base::ErrorCode::corruption, {}};
  }
  check_soon();
}

bool Health::fits_reserve(std::span<const base::ByteView> commands) const {
  return has_reserve() && std::ranges::all_of(commands, codec::only_removes) &&
         !(env_.state_machine.has_mvcc_history() && std::ranges::any_of(commands, begins_flush));
}

bool Health::has_reserve() const {
  return !log_full_ && !engine_full_ && space_ != Space::out &&
         !planted(base::PlantedBug::replica_no_removals_when_full);
}

void Health::set_log_full(bool full) {
  log_full_ = full;
  measured_from_ = env_.executor.now();  // time spent waiting for space does not count as slow
  if (!full && !env_.log_writer.idle()) {
    watch_log();
  }
  report_disk_full();
}

void Health::set_engine_full(bool full) {
  engine_full_ = full;
  report_disk_full();
}

void Health::set_space(Space space) {
  space_ = space;
  env_.apply_loop.set_disk_full(space != Space::enough);
  report_disk_full();
}

void Health::report_disk_full() {
  const bool stuck = disk_full_ && planted(base::PlantedBug::replica_full_for_ever);
  const bool full = log_full_ || engine_full_ || space_ != Space::enough || stuck;
  if (full == std::exchange(disk_full_, full) || disk_full_timer_ == nullptr) {
    return;
  }
  if (full) {
    disk_full_timer_->arm(env_.executor.now() + env_.options.disk_full_step_down);
  } else {
    disk_full_timer_->disarm();
  }
  tell_protocol();
}

// A leader that cannot store entries transfers leadership if a quorum still can. Otherwise it
// stays: no node could start a term, and linearizable reads still work here.
void Health::transfer_if_disk_full() {
  if (env_.state.leads()) {
    if (const model::NodeId transferee = env_.work.transferee({}); !transferee.is_none()) {
      env_.driver.feed(protocol::TransferLeadership{env_.driver.next_request(), transferee});
    }
  }
  disk_full_timer_->arm(env_.executor.now() + env_.options.disk_full_step_down);
}

}  // namespace ostraka::replica
