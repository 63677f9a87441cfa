// Whether this node can do the work of a leader: its log ends what it writes, its engine has what
// it stored. A node that cannot says so with its heartbeats, and as leader gives way to one that
// can.
//
// Without this a leader whose disk hangs keeps leading: its heartbeats need no disk.
#include "base/planted_bug.h"
#include "replica/internal/replica_impl.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ostraka::replica {
namespace {

// A slow log is written to, and an heir looked for, this often.
constexpr base::Duration kInterval = base::Duration::milliseconds(500);
// A timer that comes later than this was that of a process which did not run: its log did not hang.
constexpr base::Duration kLateTimer = base::Duration::milliseconds(200);
// A new leader has heard from the others by then how they are. Before that two unfit nodes would
// hand leadership to and fro for ever.
constexpr base::Duration kAcquainted = base::Duration::milliseconds(200);
// What the log absorbs is mostly there at once, and after a restart as soon as it was replayed.
constexpr base::Duration kLacksShardMin = base::Duration::seconds(1);
// By then a new leader knows how much of its log each follower has.
constexpr base::Duration kCatchUpMax = base::Duration::seconds(2);

bool needs_snapshot(const protocol::ProtocolStatus& status, model::NodeId node) {
  const auto peer = std::ranges::find(status.peers, node, &protocol::PeerStatus::id);
  return peer != status.peers.end() && peer->match.next() < status.first_index;
}

}  // namespace

// The timer runs only while something is being written, or while the node is unfit.
void Replica::Impl::watch_log() {
  if (!health_.watching && health_.timer != nullptr) {
    health_.watching = true;
    health_.due = housekeeping_.last_now + options_.log_slow_min;
    health_.timer->arm(health_.due);
  }
}

void Replica::Impl::look_at_log() {
  const base::Instant now = parts_.executor.now();
  housekeeping_.last_now = std::max(housekeeping_.last_now, now);
  if (now - health_.due > kLateTimer) {
    health_.since = now;
  }
  const bool waits = !durability_.appends.empty() && !flags_.log_full;
  const base::Instant begun =
      waits ? std::max(durability_.appends.front().begun, health_.since) : now;
  if (now - begun >= options_.log_slow_min) {
    health_.slow = true;
    health_.slow_at = now;
  } else if (now - health_.slow_at >= options_.log_quick_for) {
    health_.slow = false;
  }
  settle_fitness();
  if (health_.damage.has_value() && !leads() && !leader().is_none()) {
    // They may wait for what this state machine cannot apply.
    reads_.fail_all(base::ErrorCode::not_leader);
  }
  health_.watching = waits || !health_.told.fit();
  if (!health_.watching) {
    return;
  }
  health_.due = now + kInterval;
  if (health_.told.fit()) {
    health_.due = begun + options_.log_slow_min;
  } else {
    hand_over_unfit();
    probe_log();
  }
  health_.timer->arm(health_.due);
}

// A write that ended between two looks.
void Replica::Impl::note_durable(const PendingAppend& done) {
  if (!health_.slow) {
    return;
  }
  const base::Instant now = parts_.executor.now();
  if (now - std::max(done.begun, health_.since) >= options_.log_slow_min) {
    health_.slow_at = now;
  }
}

// Nobody may write anything for long, and a disk shows only by writing whether it is quick again.
void Replica::Impl::probe_log() {
  if (health_.slow && durability_.appends.empty() && !flags_.resetting_log && !flags_.stopped &&
      !error_.has_value()) {
    port::LogWrite write;
    write.hard_state = durability_.hard_state;
    parts_.log.append(parts_.shard, new_append(AppendKind::of_start).cookie, std::move(write));
  }
}

void Replica::Impl::settle_fitness() {
  const Fitness now{.slow = health_.slow,
                    .damaged = health_.damage.has_value() || apply_loop_.held(),
                    .lacks_shard = lacks_shard(),
                    .heir = {}};
  if (now.slow == health_.told.slow && now.damaged == health_.told.damaged &&
      now.lacks_shard == health_.told.lacks_shard) {
    return;
  }
  health_.told = now;
  feed(protocol::DiskSpace{.full = flags_.disk_full, .unfit = !now.fit()});
  parts_.host.on_fitness(parts_.shard, now);
}

// The copy here of the other shard may have left its group before that was frozen. Then only a
// snapshot of this one helps, which a leader gets from nobody: it would answer no read for ever.
base::Status Replica::Impl::prepare_absorb(model::ShardId right, model::LogIndex frozen_at) {
  base::Status ready = parts_.host.prepare_absorb(parts_.shard, right, frozen_at);
  if (!ready.has_value()) {
    const base::Instant now = parts_.executor.now();
    if (now - health_.lacked_at >= kLacksShardMin) {
      health_.lacks_since = now;
    }
    health_.lacked_at = now;
    if (lacks_shard() && !health_.told.lacks_shard) {
      look_soon();
    }
  }
  return ready;
}

bool Replica::Impl::lacks_shard() const {
  return parts_.executor.now() - health_.lacked_at < kLacksShardMin &&
         health_.lacked_at - health_.lacks_since >= kLacksShardMin;
}

// To a voter that has stored what this log has not: when all disks are slow, nobody has, and
// leadership stays where it is. Damaged data says nothing about the log here.
void Replica::Impl::hand_over_unfit() {
  if (!leads()) {
    health_.told.heir = {};
    return;
  }
  if (parts_.executor.now() - health_.role_since < kAcquainted ||
      planted(base::PlantedBug::replica_unfit_leader_stays)) {
    return;
  }
  const bool stores = !health_.slow || planted(base::PlantedBug::replica_hands_to_anybody);
  const model::LogIndex above =
      stores ? model::LogIndex{} : parts_.protocol->status().durable_index;
  const model::NodeId heir = work_.heir(above);
  if (heir.is_none()) {
    return;
  }
  if (std::exchange(health_.told.heir, heir) != heir) {
    parts_.host.on_fitness(parts_.shard, health_.told);
  }
  ++counters_.handed_over;
  if (health_.damage.has_value() && parts_.executor.now() - health_.role_since >= kCatchUpMax &&
      needs_snapshot(parts_.protocol->status(), heir)) {
    // No transfer can finish, because damaged data yields no snapshot. In Multi-Paxos the others
    // may hold those slots under an older ballot, and recover them in an election.
    feed(protocol::StepDown{});
    return;
  }
  feed(protocol::TransferLeadership{next_request(), heir});
}

bool Replica::Impl::has_others() const {
  const model::Configuration& now = parts_.protocol->configuration();
  const auto is_other = [this](const model::Member& voter) { return voter.id != parts_.self; };
  return std::ranges::any_of(now.voters, is_other) ||
         std::ranges::any_of(now.voters_outgoing, is_other);
}

// Not at once: whoever asks is in the middle of a read, an apply, or a step.
void Replica::Impl::look_soon() {
  if (health_.timer != nullptr) {
    health_.watching = true;
    health_.due = parts_.executor.now();
    health_.timer->arm(health_.due);
  }
}

base::ErrorCode Replica::Impl::on_damage(const base::Error& error) {
  if (!health_.damage.has_value()) {
    health_.damage = error;
    look_soon();
    parts_.host.on_damaged(parts_.shard, error);
  }
  const bool others = leads() ? !work_.heir({}).is_none() : !leader().is_none();
  return others ? base::ErrorCode::not_leader : error.code;
}

bool Replica::Impl::on_apply_damaged(const base::Error& error) {
  parts_.host.on_apply_undone(parts_.shard);
  std::ignore = on_damage(error);
  return has_others();
}

void Replica::Impl::set_damaged(bool damaged) {
  if (!damaged) {
    health_.damage.reset();
  } else if (!health_.damage.has_value()) {
    health_.damage = base::Error{base::ErrorCode::corruption, {}};
  }
  look_soon();
}

// Apply stops too: results computed from the wrong state must not reach clients, and a split or
// merge must not pass that state on to another shard.
void Replica::Impl::set_diverged(bool diverged) {
  if (diverged) {
    write_out();
    wake({});
  }
  apply_loop_.hold(diverged);
  if (diverged) {
    stale_reads_.fail_all(base::ErrorCode::not_leader);
    reads_.fail_all(base::ErrorCode::not_leader);
  }
  look_soon();
}

}  // namespace ostraka::replica
