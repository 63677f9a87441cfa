#include "replication/replica/driver/leader_maintenance.h"

#include "base/planted_bug.h"
#include "codec/command/operation.h"
#include "model/replication_descriptor.h"
#include "replication/replica/driver/timer_alignment.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ostraka::replica {
namespace {

// The tick interval of an idle replica.
constexpr base::Duration kIdleInterval = base::Duration::seconds(1);
constexpr base::Duration kAskAgain = base::Duration::milliseconds(20);
// A probe is repeated, and its replies count, for this long. The round trip may exceed kAskAgain,
// but an old reply carries an outdated time.
constexpr base::Duration kClockProbeAge = base::Duration::seconds(1);
// How long to wait for missing replies.
constexpr base::Duration kLateAnswer = base::Duration::milliseconds(300);
constexpr base::Duration kGarbageInterval = base::Duration::milliseconds(2);

}  // namespace

LeaderMaintenance::LeaderMaintenance(const Environment& environment)
    : env_(environment), timer_(environment.executor.make_timer([this] { tick(); })) {}

void LeaderMaintenance::start() { arm(kIdleInterval); }

// The ticks of shards that can quiesce are aligned. A node's single meta shard keeps its own times.
void LeaderMaintenance::arm(base::Duration from_now) {
  const base::Instant now = env_.executor.now();
  const base::Instant due = now + from_now;
  timer_->arm(env_.options.quiesce_after ? align_deadline(now, due) : due);
}

void LeaderMaintenance::stop() {
  timer_->disarm();
  expiry_read_.cancel();
  garbage_read_.cancel();
  eviction_.reset();
}

void LeaderMaintenance::resume() {
  env_.peer_clocks.ask();
  if (!env_.driver.leads()) {
    start();
  } else if (wants_clocks()) {
    on_leadership();  // the log time may need to step: confirm it first, as after an election
  } else {
    arm(env_.options.expiry_interval);
  }
}

void LeaderMaintenance::on_leadership() {
  expiry_proposed_at_ = {};
  eviction_.reset();
  reported_ready_ = false;
  quorum_full_ = false;
  requested_at_.reset();
  env_.peer_clocks.ask();
  env_.clock.begin_leadership();
  if (wants_clocks()) {
    ask_clocks();
  }
  report_ready();
  arm(reported_ready_ ? env_.options.expiry_interval : kAskAgain);
}

void LeaderMaintenance::tick() {
  base::Duration next = env_.driver.leads() ? env_.options.expiry_interval : kIdleInterval;
  if (env_.driver.leads()) {
    if (!reported_ready_) {
      next = kAskAgain;
    }
    if (wants_clocks()) {
      count_clocks();
      ask_clocks();
    }
    report_ready();  // even without replies: an applied entry may have anchored the time
    remove_expired();
    eviction_.check();
    count_space();
    hand_over_if_log_only();
  }
  env_.peer_clocks.ask();
  static_cast<void>(env_.driver.trusted_from(env_.driver.sample_clocks()));
  env_.driver.trim_caches();
  const bool has_garbage = env_.driver.can_read() && collect_garbage();
  arm(has_garbage && !garbage_read_.is_waiting() ? kGarbageInterval : next);
  if (!has_garbage && !expiry_read_.is_waiting() && !eviction_.is_busy()) {
    env_.driver.maybe_quiesce();
  }
}

// The transfer first sends the target the entries that it lacks. A voter's fitness is known once it
// has acknowledged an entry of this leader.
void LeaderMaintenance::hand_over_if_log_only() {
  if (env_.state_machine.is_log_only()) {
    if (const model::NodeId to = transferee(model::LogIndex(1)); !to.is_none()) {
      env_.driver.feed(protocol::TransferLeadership{env_.driver.next_request(), to});
    }
  }
}

bool LeaderMaintenance::collect_garbage() {
  bool has_more = false;
  const auto step = [&] {
    has_more =
        env_.state_machine.collect_garbage(env_.options.garbage_keys_max, env_.driver.leads());
  };
  return garbage_read_.is_waiting() ||
         !garbage_read_.attempt(env_.engine_cache, step, [this] { arm(kGarbageInterval); }) ||
         has_more;
}

void LeaderMaintenance::remove_expired() {
  // The previous removal must be applied first, or the same keys are found again.
  if (!is_ready() || !env_.driver.can_read() || expiry_read_.is_waiting() ||
      env_.state_machine.applied() < expiry_proposed_at_) {
    return;
  }
  const base::WallTime log_time = env_.clock.next(env_.driver.sample_clocks());
  std::string command;
  const auto search = [&] {
    command = env_.state_machine.expired_command(log_time, env_.options.expired_keys_max);
  };
  if (!expiry_read_.attempt(env_.engine_cache, search, [this] { remove_expired(); })) {
    return;
  }
  // An etcd tick advances the lease clock, so it must meet the same refusals as a renewal. Leases
  // would otherwise expire on a full disk although their clients keep renewing them.
  if (!command.empty() && codec::is_only(command, codec::OpCode::etcd_write) &&
      !env_.driver.accepts(command)) {
    return;
  }
  // Client entries advance the log time too. Without any, idle sessions would never expire.
  const bool moves_time = command.empty();
  if (moves_time && !env_.state_machine.has_expired_sessions(log_time)) {
    return;
  }
  const codec::EntryType type =
      moves_time ? codec::EntryType::advance_time : codec::EntryType::commands;
  if (env_.proposal_queue.add_entry(type, model::SessionId{}, command).has_value()) {
    expiry_proposed_at_ = env_.protocol.commit_index().next();
  }
}

namespace {

bool can_store(const protocol::PeerStatus& peer, model::LogIndex above) {
  return peer.recently_active && !peer.disk_full && (above.is_none() || peer.match > above);
}

}  // namespace

// Whether a majority of these voters is reachable and has disk space.
bool LeaderMaintenance::has_space(const std::vector<model::Member>& voters,
                                  const protocol::ProtocolStatus& status,
                                  model::LogIndex above) const {
  const auto count = std::ranges::count_if(voters, [&](const model::Member& member) {
    const auto peer = std::ranges::find(status.peers, member.id, &protocol::PeerStatus::id);
    return peer != status.peers.end() && can_store(*peer, above);
  });
  return static_cast<std::size_t>(count) >= voters.size() / 2 + 1;
}

void LeaderMaintenance::count_space() {
  const protocol::ProtocolStatus status = env_.protocol.status();
  if (std::ranges::none_of(status.peers, &protocol::PeerStatus::disk_full)) {
    quorum_full_ = false;
    return;
  }
  const model::Configuration& now = env_.protocol.commit_quorum();
  quorum_full_ = !has_space(now.voters, status, {}) ||
                 (now.is_joint() && !has_space(now.voters_outgoing, status, {}));
}

model::NodeId LeaderMaintenance::transferee(model::LogIndex above) const {
  const protocol::ProtocolStatus status = env_.protocol.status();
  const model::Configuration& now = env_.protocol.commit_quorum();
  model::NodeId best;
  model::LogIndex best_match;
  // Under a log-only leader, `above` binds only the transferee. Voters that need a snapshot
  // acknowledge nothing until a full replica leads and sends one.
  const auto quorum_above = env_.state_machine.is_log_only() ? model::LogIndex() : above;
  // A new primary needs no majority: it can continue without this node, or with another backup.
  if (model::descriptor_of(env_.shard).needs_majority &&
      !has_space(now.voters, status, quorum_above)) {
    return best;
  }
  // Without another full replica, a log-only one can load the checkpoint. A slow disk is no reason
  // to depend on the store.
  const bool allows_takeover =
      now.has_log_only_majority() && above.is_none() && !env_.state_machine.is_log_only();
  for (const protocol::PeerStatus& peer : status.peers) {
    const bool unfit = peer.unfit && !(allows_takeover && now.is_log_only(peer.id)) &&
                       !planted(base::PlantedBug::replica_hands_to_anybody);
    if (!peer.learner && !unfit && peer.id != env_.self && can_store(peer, above) &&
        (best.is_none() || peer.match > best_match)) {
      best = peer.id;
      best_match = peer.match;
    }
  }
  return best;
}

// A sole voter has no other voters to outvote a wrong clock, so the clock fence checks it against
// the cluster's members. The meta shard uses only its own voters.
bool LeaderMaintenance::relies_on_clock_fence() const {
  return env_.fence != nullptr && env_.shard != model::kMetaShard &&
         env_.protocol.commit_quorum().voters.size() == 1;
}

// A clock that drifted out of bounds has dragged the anchor along, so it shows no step.
bool LeaderMaintenance::wants_clocks() const {
  return env_.clock.wants_quorum(env_.driver.sample_clocks()) ||
         (relies_on_clock_fence() && env_.fence->is_wall_corrected());
}

void LeaderMaintenance::ask_clocks() {
  const base::Instant now = env_.executor.now();
  if (!requested_at_ || now - *requested_at_ > kClockProbeAge) {
    ++clock_ticket_;
    clocks_.clear();
    requested_at_ = now;
  }
  ReadIndexRequest request;
  request.kind = ReadIndexKind::clock;
  request.ticket = clock_ticket_;
  frame_.clear();
  encode(request, frame_);
  const model::Configuration& configuration = env_.protocol.commit_quorum();
  for (const std::vector<model::Member>* voters :
       {&configuration.voters, &configuration.voters_outgoing}) {
    for (const model::Member& member : *voters) {
      if (member.id != env_.self) {
        // The next tick repeats lost probes.
        static_cast<void>(env_.peers.send_read_index_request(env_.shard, member.id, frame_));
      }
    }
  }
  count_clocks();
}

void LeaderMaintenance::on_clock_reply(model::NodeId from, const ReadIndexReply& reply) {
  if (reply.ticket != clock_ticket_ || !env_.driver.leads()) {
    return;
  }
  clocks_[from] = reply.wall;
  count_clocks();
}

// Waits for missing replies while they could still change the result much. If a slow clock that
// answers first were taken for the majority, the log time would start behind and then step over the
// expiry times computed from it.
void LeaderMaintenance::count_clocks() {
  const model::Configuration& configuration = env_.protocol.commit_quorum();
  const ClockSample sample = env_.driver.sample_clocks();
  clocks_[env_.self] = sample.wall;
  if (relies_on_clock_fence()) {
    clocks_[env_.self] = env_.fence->wall();
    if (env_.fence->is_check_pending()) {
      return;
    }
  }
  std::optional<WallRange> majority = majority_of(configuration.voters);
  if (majority && configuration.is_joint()) {
    const std::optional<WallRange> outgoing = majority_of(configuration.voters_outgoing);
    majority = !outgoing ? std::nullopt
                         : std::optional(WallRange{std::min(majority->from, outgoing->from),
                                                   std::min(majority->to, outgoing->to)});
  }
  if (!majority) {
    return;
  }
  const bool settled = majority->to.as_milliseconds() - majority->from.as_milliseconds() <=
                       env_.options.log_time_step_max.as_milliseconds();
  const bool waited = requested_at_ && sample.now - *requested_at_ >= kLateAnswer;
  if (!settled && !waited && !has_all_clocks()) {
    return;
  }
  // The replies are slightly old, so the anchor errs towards the past.
  env_.clock.confirm(*majority, sample.now);
  requested_at_.reset();
  report_ready();
}

bool LeaderMaintenance::has_all_clocks() const {
  const model::Configuration& now = env_.protocol.commit_quorum();
  const auto known = [this](const model::Member& member) { return clocks_.contains(member.id); };
  return std::ranges::all_of(now.voters, known) && std::ranges::all_of(now.voters_outgoing, known);
}

void LeaderMaintenance::report_ready() {
  if (!reported_ready_ && !env_.state_machine.is_log_only() &&
      env_.clock.is_ready(env_.driver.sample_clocks())) {
    reported_ready_ = true;
    env_.driver.on_clock_ready();
  }
}

// The time that a majority of these voters' clocks has reached: `from` if the missing replies are
// behind all others, `to` if they are ahead of all others. Empty until a majority has replied.
std::optional<WallRange> LeaderMaintenance::majority_of(const std::vector<model::Member>& voters) {
  if (voters.empty()) {
    return std::nullopt;
  }
  std::size_t answered = 0;
  const auto reached = [&](base::WallTime missing) {
    sorted_.clear();
    answered = 0;
    for (const model::Member& member : voters) {
      const auto found = clocks_.find(member.id);
      sorted_.push_back(found == clocks_.end() ? missing : found->second);
      answered += found == clocks_.end() ? 0U : 1U;
    }
    return majority_time(sorted_);
  };
  constexpr auto kEnd = base::WallTime::from_milliseconds(std::numeric_limits<std::int64_t>::max());
  const WallRange range{.from = reached(base::WallTime()), .to = reached(kEnd)};
  return answered < voters.size() / 2 + 1 ? std::nullopt : std::optional(range);
}

}  // namespace ostraka::replica
