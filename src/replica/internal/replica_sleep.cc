// A shard that nobody uses sleeps: its members agree on it, and then none of them has a timer or
// sends anything until somebody wants something.
//
// For the others a replica that sleeps is one that is slow, and the protocol's own time stands
// still for it (protocol_clock.h). The agreement sees to it that nobody is left awake without a
// leader, or asleep without an entry; only reads in the sleep rest on it
// (replica_sleeping_reads.cc). Why: docs/design/0011-quiet-shards.md.
#include "protocol/core/protocol.h"
#include "replica/internal/replica_impl.h"
#include "replica/node_promises.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace ostraka::replica {
namespace {

// An acknowledgement that comes back from before a restart is for another offer: they are numbered
// by the clock.
std::uint64_t number_of_offer(base::Instant now) {
  return static_cast<std::uint64_t>(now.as_nanoseconds());
}

std::size_t majority(std::size_t voters) { return voters / 2 + 1; }

// Somebody did not agree, or was not heard: asked again after this, then after twice as long.
constexpr base::Duration kAskToSleepAgain = base::Duration::milliseconds(200);

}  // namespace

// Everything is applied, and nobody waits for anything here.
bool Replica::Impl::is_idle(const protocol::ProtocolStatus& now) const {
  const bool applied = now.commit == now.last_index && now.durable_index == now.last_index &&
                       parts_.state_machine->applied() == now.last_index;
  const bool able = !flags_.stopped && !error_.has_value() && !flags_.disk_full &&
                    !flags_.write_stalled && health_.told.fit();
  return applied && able && can_read() && !must_wait() && queue_.empty() &&
         durability_.appends.empty() && housekeeping_.requests.empty() && intake_.bytes() == 0 &&
         reads_.idle() && stale_reads_.idle();
}

// Asked by a leader's regular work: commands and reads know nothing of it. What nobody has used
// since it woke, or since it has this leader, sleeps as soon as everybody has everything: thousands
// that are new, or that the loss or return of a node woke, would keep the nodes busy for nothing.
void Replica::Impl::look_for_sleep() {
  if (!options_.sleep_after || !leads() || flags_.asleep) {
    return;
  }
  const base::Instant now = parts_.executor.now();
  // Who was refused comes again: asleep by then, a leader that has to ask for the time on waking
  // would refuse for ever.
  const std::uint64_t asked = counters_.commands + counters_.refused + counters_.lease_reads +
                              counters_.barrier_reads + sleep_.questions;
  const std::uint64_t uses = asked + counters_.entries_applied;
  if (uses != std::exchange(sleep_.uses, uses)) {
    sleep_.used_at = now;
  }
  sleep_.in_use = asked != std::exchange(sleep_.asked, asked) || sleep_.in_use;
  const base::Duration most = parts_.awake == nullptr
                                  ? *options_.sleep_after
                                  : parts_.awake->patience(*options_.sleep_after);
  const base::Duration quiet_for = sleep_.in_use ? most : std::min(sleep_.patience, most);
  if (now - sleep_.used_at < quiet_for || !work_.is_ready()) {
    return;
  }
  const protocol::ProtocolStatus status = parts_.protocol->status();
  if (is_idle(status) && !time_to_deadline(most) && find_company(status)) {
    offer_sleep(status, now);
  }
}

// Until a key or a session ends by the log time, when that is less than `limit`.
std::optional<base::Duration> Replica::Impl::time_to_deadline(base::Duration limit) {
  const std::int64_t left = parts_.state_machine->idle_until().as_milliseconds() -
                            clock_.estimate(sample_clocks()).as_milliseconds();
  return left < limit.as_milliseconds()
             ? std::optional(base::Duration::milliseconds(std::max<std::int64_t>(left, 0)))
             : std::nullopt;
}

// Who has to agree: everybody, but for members on nodes that nothing is heard of. Their entries
// wait until they are back, and without them there has to be a quorum still.
bool Replica::Impl::find_company(const protocol::ProtocolStatus& now) {
  const model::Configuration& members = parts_.protocol->configuration();
  if (members.is_joint()) {
    return false;
  }
  sleep_.unanswered.clear();
  sleep_.missing.clear();
  std::size_t voters = 0;
  for (const protocol::PeerStatus& peer : now.peers) {
    if (peer.id == parts_.self) {
      ++voters;
    } else if (peer.recently_active) {
      if (peer.match != now.last_index || peer.needs_snapshot || peer.disk_full) {
        return false;
      }
      voters += peer.learner ? 0 : 1;
      sleep_.unanswered.push_back(peer.id);
    } else if (parts_.host.is_silent(peer.id)) {
      sleep_.missing.push_back(peer.id);
    } else {
      return false;
    }
  }
  return voters >= majority(members.voters.size());
}

// From here on this replica sends no heartbeat: one that comes behind the offer would wake who has
// just fallen asleep.
void Replica::Impl::offer_sleep(const protocol::ProtocolStatus& status, base::Instant now) {
  sleep_.offer = number_of_offer(now);
  sleep_.in_use = false;
  flags_.binds_members = true;
  sleep_.patience = std::max(sleep_.patience * 2, kAskToSleepAgain);
  fall_asleep(now);
  if (sleep_.timer == nullptr) {
    sleep_.timer = parts_.executor.make_timer([this] { wake({}); });
  }
  if (sleep_.unanswered.empty()) {
    settle_down();
    return;
  }
  // Silence is a refusal. Who has not heard of the offer waits for a heartbeat meanwhile.
  sleep_.timer->arm(now + options_.lease);
  ReadIndexRequest request;
  request.kind = ReadIndexKind::sleep;
  request.ticket = sleep_.offer;
  request.term = status.term;
  request.last = status.last_index;
  std::string frame;
  encode(request, frame);
  for (const model::NodeId member : sleep_.unanswered) {
    static_cast<void>(parts_.peers.send_read_index_request(parts_.shard, member, frame));
  }
}

// What a member sent before it heard of the offer: an acknowledgement of the last heartbeat, which
// may as well be lost. If it were to wake this leader, few would ever sleep on a busy node. Whoever
// wants something refuses the offer.
bool Replica::Impl::is_before_answer(model::NodeId from) const {
  return std::ranges::find(sleep_.unanswered, from) != sleep_.unanswered.end();
}

void Replica::Impl::on_sleep_offer(model::NodeId from, const ReadIndexRequest& offer) {
  const protocol::ProtocolStatus status = parts_.protocol->status();
  const bool agrees = options_.sleep_after && from == leader() && !leads() &&
                      status.term == offer.term && status.last_index == offer.last &&
                      is_idle(status) &&
                      !parts_.state_machine->collect_garbage(options_.garbage_keys_max);
  const bool binds = agrees && parts_.promises != nullptr;
  send_sleep_reply(from, offer.ticket, agrees,
                   binds ? parts_.promises->bind(parts_.shard, from, offer.term, offer.ticket) : 0);
  if (!agrees) {
    wake(from);
  } else if (!flags_.asleep) {
    sleep_.unanswered.clear();  // of its own offers, when it led: it would never hear those again
    fall_asleep(parts_.executor.now());
    settle_down();
  }
}

void Replica::Impl::on_sleep_reply(model::NodeId from, const ReadIndexReply& reply) {
  if (!reply.ok) {
    wake(from);
    sleep_.used_at = parts_.executor.now();
  } else if (flags_.asleep && reply.ticket == sleep_.offer &&
             std::erase(sleep_.unanswered, from) != 0) {
    sleep_.agreed.emplace_back(from, reply.generation);
    if (sleep_.unanswered.empty()) {
      settle_down();
    }
  }
}

void Replica::Impl::send_sleep_reply(model::NodeId to, std::uint64_t ticket, bool agrees,
                                     std::uint64_t generation) {
  ReadIndexReply reply;
  reply.kind = ReadIndexKind::sleep;
  reply.ticket = ticket;
  reply.ok = agrees;
  reply.generation = generation;
  std::string frame;
  encode(reply, frame);
  static_cast<void>(parts_.peers.send_read_index_reply(parts_.shard, to, frame));
}

// A node that starts has thousands of copies that nobody may want, and heard of no leader yet. The
// store wakes them, some at a time.
void Replica::Impl::begin_asleep() {
  const bool is_quiet = queue_.empty() && durability_.appends.empty() && !leads();
  if (parts_.begins_asleep && options_.sleep_after && is_quiet) {
    fall_asleep(parts_.executor.now());
  }
}

void Replica::Impl::count_awake(bool awake) {
  if (parts_.awake != nullptr && options_.sleep_after && flags_.counted != awake) {
    flags_.counted = awake;
    awake ? parts_.awake->add() : parts_.awake->remove();
  }
}

void Replica::Impl::fall_asleep(base::Instant now) {
  flags_.asleep = true;
  ++counters_.sleeps;
  count_awake(false);
  protocol_clock_.fall_asleep(now);
  for (const ProtocolTimer& each : housekeeping_.timers) {
    if (each.timer != nullptr) {
      each.timer->disarm();
    }
  }
  work_.stop();
}

// Everybody has agreed. What can be had again is given back, and only the next deadline of a key or
// a session ends the sleep by itself.
void Replica::Impl::settle_down() {
  sleep_.patience = {};
  cache_.release();
  effects_ = {};
  queue_ = {};
  durability_.appends = {};
  parts_.state_machine->release_memory();
  if (sleep_.timer == nullptr) {
    return;  // has never led
  }
  sleep_.timer->disarm();
  if (leads()) {
    constexpr base::Duration kNoDeadline = base::Duration::seconds(std::int64_t{1} << 32U);
    if (const auto left = time_to_deadline(kNoDeadline); left) {
      sleep_.timer->arm(parts_.executor.now() + *left);
    }
  }
}

void Replica::Impl::wake(model::NodeId by) {
  if (!flags_.asleep) {
    return;
  }
  const base::Instant now = parts_.executor.now();
  flags_.asleep = false;
  count_awake(true);
  parts_.state_machine->use_memory();
  sleep_.agreed.clear();
  if (protocol_clock_.wake(now)) {
    // No promise of before counts any more, so the clock is watched anew.
    clock_watch_ = ClockWatch(options_.lease);
    clock_watch_.note(sample_clocks());
  }
  for (const ProtocolTimer& each : housekeeping_.timers) {
    if (each.timer != nullptr) {
      each.timer->arm(protocol_clock_.when(each.deadline));
    }
  }
  sleep_.used_at = now;
  sleep_.unanswered.clear();
  sleep_.missing.clear();
  if (sleep_.timer != nullptr) {
    sleep_.timer->disarm();
  }
  work_.resume();
  if (!leads() && (by.is_none() || leader() != by)) {
    call_leader(by);
  }  // else a leader's heartbeat is due by now
}

// Else nobody would hear of it until an election.
void Replica::Impl::call_leader(model::NodeId woken_by) {
  if (leader().is_none()) {
    if (woken_by.is_none()) {
      wake_others();  // asleep since its start: whoever leads does not know that it is there
    }
  } else if (parts_.host.is_silent(leader())) {
    feed(protocol::PeerUnreachable{leader()});
  } else {
    send_sleep_reply(leader(), 0, false);
  }
}

// What changes nothing for the others does not wake.
void Replica::Impl::wake_for(const protocol::EventBody& body) {
  if (!std::holds_alternative<protocol::LogCompacted>(body)) {
    wake({});
  }
}

// Those who sleep under this leader would wait for it for ever.
void Replica::Impl::wake_others() {
  for (const model::Member& voter : parts_.protocol->configuration().voters) {
    if (voter.id != parts_.self) {
      send_sleep_reply(voter.id, 0, false);
    }
  }
}

bool Replica::Impl::is_woken_by(model::NodeId node) const {
  if (!flags_.asleep) {
    return false;
  }
  if (!leads()) {
    return leader() == node && (node.is_none() || parts_.host.is_silent(node));
  }
  if (!parts_.host.is_silent(node)) {
    return std::ranges::find(sleep_.missing, node) != sleep_.missing.end();
  }
  // Without a quorum there is no leader, and whoever asks should hear so.
  const std::vector<model::Member>& voters = parts_.protocol->configuration().voters;
  const auto there = std::ranges::count_if(
      voters, [this](const model::Member& voter) { return !parts_.host.is_silent(voter.id); });
  return static_cast<std::size_t>(there) < majority(voters.size());
}

}  // namespace ostraka::replica
