#include "replication/replica/quiescence/quiescence.h"

#include "model/cluster_version.h"
#include "replication/replica/quiescence/node_leases.h"
#include "replication/replica/quiescence/node_promises.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace ostraka::replica {
namespace {

// Offers are numbered by the clock, so that a reply from before a restart matches no new offer.
std::uint64_t quiesce_request_number(base::Instant now) {
  return static_cast<std::uint64_t>(now.as_nanoseconds());
}

std::size_t majority(std::size_t voters) { return voters / 2 + 1; }

// Initial backoff after a refused or unanswered offer. It doubles each time.
constexpr base::Duration kQuiesceRetry = base::Duration::milliseconds(200);

// The heartbeats of a pause of this length cost about as much as quiescing and waking once.
constexpr base::Duration kLongPause = base::Duration::milliseconds(400);
// Long enough for a heartbeat to announce the last commit. Until then the members would refuse.
constexpr base::Duration kShortIdleTime = base::Duration::milliseconds(80);

// Per second. Each such read goes to the engine; more would cost more than heartbeats and a cache.
constexpr std::uint32_t kQuiescedReadsMax = 64;

}  // namespace

// Everything is applied and nothing is pending.
bool Quiescence::is_idle(const protocol::ProtocolStatus& now) const {
  const bool applied = now.commit == now.last_index && now.durable_index == now.last_index &&
                       env_.state_machine.applied() == now.last_index;
  return applied && env_.owner.is_idle();
}

// Runs in the leader's periodic work, so commands and reads pay nothing for it. A shard that has
// not been used since it woke or got this leader quiesces as soon as all members have caught up.
// Otherwise thousands of new shards, or shards woken by a node's failure or return, would keep the
// nodes busy.
void Quiescence::offer_if_idle() {
  if (!env_.options.quiesce_after || !env_.state.leads() || is_quiesced_) {
    return;
  }
  const base::Instant now = env_.executor.now();
  // Rejected requests count as use, because the client retries. A leader that must probe the clocks
  // on waking would otherwise be quiesced again by then, and reject the client forever.
  const std::uint64_t asked = env_.counters.commands + env_.counters.refused +
                              env_.counters.lease_reads + env_.counters.barrier_reads +
                              read_index_requests_ - polls_;
  const std::uint64_t uses = asked + env_.counters.entries_applied;
  if (uses != std::exchange(uses_, uses)) {
    used_at_ = now;
  }
  if (asked != std::exchange(requests_, asked)) {
    note_request(now);
  }
  const base::Duration most = env_.unquiesced == nullptr
                                  ? *env_.options.quiesce_after
                                  : env_.unquiesced->idle_time(*env_.options.quiesce_after);
  const base::Duration quiet_for = in_use_ ? idle_time_in_use(most) : std::min(backoff_, most);
  if (now - used_at_ < quiet_for || !env_.work.is_ready()) {
    return;
  }
  const protocol::ProtocolStatus status = env_.protocol.status();
  if (is_idle(status) && !time_to_expiry(most) && choose_participants(status)) {
    send_offer(status, now);
  }
}

bool Quiescence::may_pause_heartbeats() {
  if (!env_.options.quiesce_after || env_.unquiesced == nullptr || !env_.state.leads()) {
    return false;
  }
  const base::Instant now = env_.executor.now();
  const std::uint64_t reads =
      env_.counters.lease_reads + env_.counters.barrier_reads + read_index_requests_;
  if (reads != std::exchange(reads_, reads)) {
    heartbeats_needed_until_ = now + env_.options.pause_heartbeats_after;
  }
  return now >= heartbeats_needed_until_ &&
         env_.unquiesced->count() > env_.options.pause_heartbeats_above &&
         env_.driver.cluster_version() >= model::kClusterVersionHeartbeatPauses;
}

void Quiescence::note_request(base::Instant now) {
  constexpr int kSamples = 4;
  in_use_ = true;
  // Capped, so that one long pause does not make a shard look rarely used.
  const base::Duration pause = std::min(now - std::exchange(requested_at_, now), kLongPause * 3);
  mean_pause_ = mean_pause_ + (pause - mean_pause_) / kSamples;
}

// On a node with many active shards, a rarely used shard does not wait for its next request. The
// heartbeats until then would cost more than quiescing and waking.
base::Duration Quiescence::idle_time_in_use(base::Duration most) const {
  const bool is_crowded = most < env_.options.quiesce_after.value_or(most);
  return is_crowded && mean_pause_ >= kLongPause ? std::min(most, kShortIdleTime) : most;
}

// The log time left until the next key or session expires, if less than `limit`.
std::optional<base::Duration> Quiescence::time_to_expiry(base::Duration limit) {
  const std::int64_t left = env_.state_machine.idle_until().as_milliseconds() -
                            env_.clock.estimate(env_.driver.sample_clocks()).as_milliseconds();
  return left < limit.as_milliseconds()
             ? std::optional(base::Duration::milliseconds(std::max<std::int64_t>(left, 0)))
             : std::nullopt;
}

// All members must agree, except those on silent nodes, which catch up when they return. The
// remaining members must still form a quorum.
bool Quiescence::choose_participants(const protocol::ProtocolStatus& now) {
  const model::Configuration& members = env_.protocol.configuration();
  if (members.is_joint()) {
    return false;
  }
  unanswered_.clear();
  missing_.clear();
  std::size_t voters = 0;
  for (const protocol::PeerStatus& peer : now.peers) {
    if (peer.id == env_.self) {
      ++voters;
    } else if (peer.recently_active) {
      // Only heartbeats report a member's recovery. An outdated report would block replica moves.
      if (peer.match != now.last_index || peer.needs_snapshot || peer.disk_full ||
          (peer.unfit && !members.is_log_only(peer.id))) {
        return false;
      }
      voters += peer.learner ? 0 : 1;
      unanswered_.push_back(peer.id);
    } else if (env_.host.is_silent(peer.id)) {
      missing_.push_back(peer.id);
    } else {
      return false;
    }
  }
  return voters >= majority(members.voters.size());
}

// The leader sends no heartbeat from here on, because a heartbeat after the offer would wake the
// members that have just quiesced.
void Quiescence::send_offer(const protocol::ProtocolStatus& status, base::Instant now) {
  offer_ = quiesce_request_number(now);
  in_use_ = false;
  binds_members_ = true;
  backoff_ = std::max(backoff_ * 2, kQuiesceRetry);
  quiesce(now);
  if (timer_ == nullptr) {
    timer_ = env_.executor.make_timer([this] { wake({}); });
  }
  if (unanswered_.empty()) {
    on_agreed();
    return;
  }
  // A timeout counts as a refusal: a member that missed the offer is waiting for a heartbeat.
  timer_->arm(now + env_.options.lease);
  ReadIndexRequest request;
  request.kind = ReadIndexKind::quiesce;
  request.ticket = offer_;
  request.term = status.term;
  request.last = status.last_index;
  std::string frame;
  encode(request, frame);
  for (const model::NodeId member : unanswered_) {
    static_cast<void>(env_.peers.send_read_index_request(env_.shard, member, frame));
  }
}

// A message that a member sent before it saw the offer is an acknowledgement of the last heartbeat,
// and can be dropped. If it woke the leader, few shards on a busy node would ever quiesce. A member
// that needs something refuses the offer.
bool Quiescence::awaits_answer_from(model::NodeId from) const {
  return std::ranges::find(unanswered_, from) != unanswered_.end();
}

void Quiescence::on_offer(model::NodeId from, const ReadIndexRequest& offer) {
  const protocol::ProtocolStatus status = env_.protocol.status();
  const bool agrees = env_.options.quiesce_after && from == env_.state.leader() &&
                      !env_.state.leads() && status.term == offer.term &&
                      status.last_index == offer.last && is_idle(status) &&
                      !env_.work.collect_garbage();
  const bool binds = agrees && env_.promises != nullptr;
  send_reply(from, offer.ticket, agrees,
             binds ? env_.promises->bind(env_.shard, from, offer.term, offer.ticket) : 0);
  if (!agrees) {
    wake(from);
  } else if (!is_quiesced_) {
    unanswered_.clear();  // left from its time as leader; it would ignore those members forever
    quiesce(env_.executor.now());
    on_agreed();
  }
}

void Quiescence::on_reply(model::NodeId from, const ReadIndexReply& reply) {
  if (!reply.ok) {
    wake(from);
    used_at_ = env_.executor.now();
  } else if (is_quiesced_ && reply.ticket == offer_ && std::erase(unanswered_, from) != 0) {
    agreed_.emplace_back(from, reply.generation);
    if (unanswered_.empty()) {
      on_agreed();
    }
  }
}

void Quiescence::send_reply(model::NodeId to, std::uint64_t ticket, bool agrees,
                            std::uint64_t generation) {
  ReadIndexReply reply;
  reply.kind = ReadIndexKind::quiesce;
  reply.ticket = ticket;
  reply.ok = agrees;
  reply.generation = generation;
  std::string frame;
  encode(reply, frame);
  static_cast<void>(env_.peers.send_read_index_reply(env_.shard, to, frame));
}

// A starting node may have thousands of unused replicas that know no leader yet. The store wakes
// them a few at a time.
void Quiescence::begin_quiesced() {
  if (env_.options.quiesce_after && !env_.state.leads()) {
    quiesce(env_.executor.now());
  }
}

void Quiescence::count_unquiesced(bool unquiesced) {
  if (env_.unquiesced != nullptr && env_.options.quiesce_after && is_counted_ != unquiesced) {
    is_counted_ = unquiesced;
    unquiesced ? env_.unquiesced->add() : env_.unquiesced->remove();
  }
}

void Quiescence::quiesce(base::Instant now) {
  is_quiesced_ = true;
  ++env_.counters.quiesce_count;
  count_unquiesced(false);
  env_.protocol_clock.enter_quiescence(now);
  env_.timers.suspend();
  env_.work.stop();
}

// All members have agreed. Frees the caches; the only timer left is for the next expiry of a key or
// a session.
void Quiescence::on_agreed() {
  backoff_ = {};
  env_.owner.release_memory();
  if (timer_ == nullptr) {
    return;  // has never led
  }
  timer_->disarm();
  if (env_.state.leads()) {
    constexpr base::Duration kNoExpiry = base::Duration::seconds(std::int64_t{1} << 32U);
    if (const auto left = time_to_expiry(kNoExpiry); left) {
      timer_->arm(env_.executor.now() + *left);
    }
  }
}

void Quiescence::wake(model::NodeId by) {
  if (!is_quiesced_) {
    return;
  }
  const base::Instant now = env_.executor.now();
  is_quiesced_ = false;
  count_unquiesced(true);
  env_.state_machine.use_memory();
  agreed_.clear();
  if (env_.protocol_clock.wake(now)) {
    // No earlier promise counts any more, so stall detection starts afresh.
    env_.suspend_detector = SuspendDetector(env_.options.lease);
    env_.suspend_detector.note(env_.driver.sample_clocks());
  }
  env_.timers.resume();
  used_at_ = now;
  if (!by.is_none()) {  // that member may have restarted, and waits for a heartbeat
    heartbeats_needed_until_ = std::max(heartbeats_needed_until_, now + env_.options.lease);
  }
  unanswered_.clear();
  missing_.clear();
  if (timer_ != nullptr) {
    timer_->disarm();
  }
  env_.work.resume();
  if (!env_.state.leads() && (by.is_none() || env_.state.leader() != by)) {
    wake_leader(by);
  }  // a leader needs no such message: its heartbeat is due now
}

// Otherwise the leader would not learn that this follower woke until an election.
void Quiescence::wake_leader(model::NodeId woken_by) {
  if (env_.state.leader().is_none()) {
    if (woken_by.is_none()) {
      wake_others();  // quiesced since its start: the leader does not know that it is back
    }
  } else if (env_.host.is_silent(env_.state.leader())) {
    env_.driver.feed(protocol::PeerUnreachable{env_.state.leader()});
  } else {
    send_reply(env_.state.leader(), 0, false);
  }
}

// Events that do not affect the other replicas do not wake this replica.
void Quiescence::wake_for(const protocol::EventBody& body) {
  if (!std::holds_alternative<protocol::LogCompacted>(body)) {
    wake({});
  }
}

// Followers that quiesced under this leader would otherwise wait for it forever.
void Quiescence::wake_others() {
  for (const model::Member& voter : env_.protocol.configuration().voters) {
    if (voter.id != env_.self) {
      send_reply(voter.id, 0, false);
    }
  }
}

bool Quiescence::is_woken_by(model::NodeId node) const {
  if (!is_quiesced_) {
    return false;
  }
  if (!env_.state.leads()) {
    return env_.state.leader() == node && (node.is_none() || env_.host.is_silent(node));
  }
  if (!env_.host.is_silent(node)) {
    return std::ranges::find(missing_, node) != missing_.end();
  }
  // A leader without a quorum must wake and step down, so that clients learn of it.
  const std::vector<model::Member>& voters = env_.protocol.configuration().voters;
  const auto there = std::ranges::count_if(
      voters, [this](const model::Member& voter) { return !env_.host.is_silent(voter.id); });
  return static_cast<std::size_t>(there) < majority(voters.size());
}

// A follower still asks its leader for the read index. It has all committed entries unless the
// leader is active.
bool Quiescence::admit_quiesced_read(std::uint32_t operations) {
  if (env_.leases == nullptr || env_.state.leader().is_none() ||
      env_.host.is_silent(env_.state.leader())) {
    return false;
  }
  const ClockSample sample = env_.driver.sample_clocks();
  if (sample.now - reads_since_ >= base::Duration::seconds(1)) {
    reads_since_ = sample.now;
    quiesced_reads_ = 0;
  }
  quiesced_reads_ += std::min(operations, kQuiescedReadsMax + 1);
  if (quiesced_reads_ > kQuiescedReadsMax) {
    return false;
  }
  // Expiry depends on the log time, which follows a clock step only after a quorum confirms it.
  return !env_.state.leads() ||
         (!env_.work.wants_clocks() && (!env_.options.lease_reads || has_node_leases()));
}

bool Quiescence::has_node_leases() {
  const std::vector<model::Member>& voters = env_.protocol.configuration().voters;
  std::size_t promised = 0;
  for (const model::Member& voter : voters) {
    const auto agreed = std::ranges::find_if(
        agreed_, [&voter](const auto& each) { return each.first == voter.id; });
    const bool holds = agreed != agreed_.end() && agreed->second != 0 &&
                       env_.leases->holds(voter.id, agreed->second) &&
                       env_.peer_clocks.may_rely_on(voter.id);
    promised += holds || voter.id == env_.self ? 1 : 0;
  }
  return promised > voters.size() / 2;
}

// Members stay bound while this leader is active. That costs nothing until a member must vote or
// leaves, which would end the promises for all shards of the two nodes and wait out a lease. Losing
// the release message costs no more than that.
void Quiescence::release_members_for(const protocol::EventBody& body) {
  if (is_quiesced_ || (!std::holds_alternative<protocol::TransferLeadership>(body) &&
                       !std::holds_alternative<protocol::ChangeMembership>(body) &&
                       !std::holds_alternative<protocol::StepDown>(body))) {
    return;
  }
  binds_members_ = false;
  ReadIndexRequest request;
  request.kind = ReadIndexKind::woken;
  request.ticket = offer_;
  std::string frame;
  encode(request, frame);
  for (const protocol::PeerStatus& peer : env_.protocol.status().peers) {
    if (peer.id != env_.self) {
      static_cast<void>(env_.peers.send_read_index_request(env_.shard, peer.id, frame));
    }
  }
}

}  // namespace ostraka::replica
