#include "protocol/primary_backup/primary_backup.h"

#include "base/assert.h"
#include "protocol/core/admission.h"
#include "protocol/core/membership.h"

#include <algorithm>
#include <variant>

namespace ostraka::protocol::primary_backup {
namespace {

// A primary without events for this many heartbeats was paused; the gap is not its peers' silence.
constexpr std::int64_t kPausedHeartbeats = 4;

bool is_possible(const Message& message) {
  const auto kind = static_cast<MessageKind>(message.kind);
  if (kind < MessageKind::append || kind > MessageKind::look || message.term.is_none() ||
      !has_possible_ordinals(message) || !message.configurations.empty()) {
    return false;
  }
  return kind == MessageKind::append
             ? names_an_entry_or_none(message) && are_well_formed_entries(message)
             : message.entries.empty();
}

}  // namespace

PrimaryBackup::PrimaryBackup(const ProtocolParts& parts)
    : self_(parts.self),
      settings_(parts.settings),
      now_(parts.now),
      hard_(parts.recovered.hard_state),
      log_(parts.recovered),
      commit_(parts.recovered.applied),
      transfer_(parts.self, 0) {
  OSTRAKA_ASSERT(!self_.is_none(), "a node needs an identity");
  OSTRAKA_ASSERT(commit_ >= log_.base() && commit_ <= log_.last(),
                 "the applied index lies outside the log");
  durability_.log.start_at(log_.last());
  facts_.told = {.role = {role(), hard_.term, {}}, .apply_upto = commit_};
  watch_.started = now_;
  watch_.heard = now_;
  watch_.promised_until = now_ + settings_.lease;
}

void PrimaryBackup::step(const Event& event, Effects& effects) {
  OSTRAKA_ASSERT(event.now >= now_, "the monotonic clock went backwards");
  if (event.now - now_ > settings_.heartbeat_interval * kPausedHeartbeats) {
    leading_.awake_since = event.now;
  }
  now_ = event.now;
  out_ = &effects;
  std::visit([this](const auto& body) { on(body); }, event.body);
  finish();
  out_ = nullptr;
}

void PrimaryBackup::finish() {
  if (out_->append.present) {
    durability_.writes.close(out_->append, hard_.term, log_.last());
    durability_.log.add(out_->append.token, log_.last());
  }
  facts_.told.report_apply(std::min(commit_, durable()), *out_);
  facts_.told.report_role({role(), hard_.term, leader()}, *out_);
}

Role PrimaryBackup::role() const {
  if (leads_) {
    return Role::leader;
  }
  return find_member(configuration().voters, self_) != nullptr ? Role::follower : Role::learner;
}

// A replica that may have diverged must not look as if it only lagged, or it would serve reads.
model::NodeId PrimaryBackup::leader() const {
  if (leads_) {
    return self_;
  }
  return following_.matches_primary ? following_.primary : model::NodeId{};
}

void PrimaryBackup::persist_hard_state() {
  durability_.writes.open(out_->append);
  out_->append.hard_state = hard_;
  durability_.hard_state = out_->append.token;
}

Message& PrimaryBackup::compose(model::NodeId to, MessageKind kind, AppendToken after) {
  Message& message = durability_.writes.message_after(after, *out_);
  message.from = self_;
  message.to = to;
  message.kind = static_cast<std::uint8_t>(kind);
  message.term = hard_.term;
  return message;
}

// Every message carries the sender's epoch, so it is sent only once that epoch is durable.
Message& PrimaryBackup::compose(model::NodeId to, MessageKind kind) {
  return compose(to, kind, durability_.hard_state);
}

void PrimaryBackup::fail(RequestId id, base::ErrorCode code) {
  out_->failed.push_back({id, code, leads_ ? model::NodeId{} : leader()});
}

void PrimaryBackup::fail_not_primary(RequestId id) {
  fail(id, leader().is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader);
}

void PrimaryBackup::on(const TimerFired& event) {
  if (event.id == kWatchTimer) {
    on_watch_timer();
  } else if (event.id == kHeartbeatTimer && leads_) {
    on_heartbeat_timer();
  } else if (event.id == kTrailingTimer && leads_) {
    leading_.trailing.fired();
    send_entries();
  }
}

// From here on the replica rejects earlier epochs, also after a restart.
void PrimaryBackup::enter_epoch(model::Term epoch) {
  OSTRAKA_ASSERT(epoch > hard_.term, "epochs only increase");
  watch_.was_deposed = leads_;
  stop_leading();
  asked_.reset();
  hard_.term = epoch;
  persist_hard_state();
  following_ = {};
  watch_.heard = now_;
  watch_.is_unreachable = false;
}

// False if the message is dropped because of its epoch.
bool PrimaryBackup::settle_epoch(const Message& message) {
  const auto kind = static_cast<MessageKind>(message.kind);
  const bool is_order = kind == MessageKind::append || kind == MessageKind::heartbeat;
  if (message.term < hard_.term) {
    if (is_order) {
      compose(message.from, MessageKind::append_ack).reject = true;
    }
    return false;
  }
  if (known_ != nullptr && message.term < known_->epoch) {
    return false;  // this node is about to lead: another promise would delay that
  }
  if (message.term > hard_.term) {
    enter_epoch(message.term);
    watch();
  }
  if (!is_order) {
    return leads_;
  }
  // In a chain the sender is the predecessor, which need not be the primary.
  const bool is_passed_on = kind == MessageKind::append && (message.flags & kFlagChain) != 0;
  if (leads_ ||
      (!is_passed_on && !following_.primary.is_none() && following_.primary != message.from)) {
    out_->message_refused = true;  // two primaries in one epoch
    return false;
  }
  if (!is_passed_on) {
    following_.primary = message.from;
    note_primary_contact(message);
  }
  return !following_.primary.is_none();
}

void PrimaryBackup::on(const Received& event) {
  OSTRAKA_ASSERT(event.message != nullptr, "an event without its message");
  const Message& message = *event.message;
  if (facts_.log_lost) {
    return;
  }
  if (message.to != self_ || message.from == self_ || message.from.is_none() ||
      !is_possible(message)) {
    out_->message_refused = true;
    return;
  }
  const auto kind = static_cast<MessageKind>(message.kind);
  // A transfer target that adopted the epoch from `look` could no longer begin that epoch.
  if (kind != MessageKind::look && !settle_epoch(message)) {
    return;
  }
  switch (kind) {
    case MessageKind::append:
      return on_append(message);
    case MessageKind::append_ack:
      return on_append_ack(message);
    case MessageKind::heartbeat:
      return on_heartbeat(message);
    case MessageKind::heartbeat_ack:
      return on_heartbeat_ack(message);
    case MessageKind::look:
      return on_periodic_check();
  }
}

void PrimaryBackup::on(const Durable& event) {
  durability_.writes.complete(event);
  durability_.log.complete(durability_.writes.done());
  if (leads_) {
    proceed();
    return;
  }
  commit_to(std::min(following_.passed, durable()));
  if (following_.ack_owed) {
    acknowledge();
  }
}

void PrimaryBackup::on(const LogCompacted& event) {
  log_.compact(std::min(event.index, log_.last()));
}

void PrimaryBackup::on(const PeerUnreachable& event) {
  if (!leads_) {
    if (event.peer == following_.primary) {
      watch_.is_unreachable = true;
      watch();
    }
    return;
  }
  if (Peer* peer = find(event.peer); peer != nullptr) {
    peer->is_unreachable = true;
    if (peer->log.flow == Flow::replicate) {
      peer->log.begin_probe(peer->log.received.next(), now_);
    }
    reconsider();
  }
}

const model::Configuration& PrimaryBackup::configuration() const {
  // NOLINTNEXTLINE(clang-analyzer-core.uninitialized.UndefReturn): a log always has one
  return known_ != nullptr ? known_->members : *log_.configuration().configuration;
}

std::vector<model::Member> PrimaryBackup::possible_members() const {
  std::vector<ConfigurationAt> possible;
  for (const auto& each : {known_, asked_}) {
    if (each != nullptr) {
      possible.push_back({model::LogIndex(possible.size()), {each, &each->members}});
    }
  }
  return protocol::possible_members(possible.empty() ? log_.configurations() : possible, {});
}

ProtocolStatus PrimaryBackup::status() const {
  ProtocolStatus status;
  status.role = role();
  status.term = hard_.term;
  status.leader = leader();
  status.first_index = log_.first();
  status.last_index = log_.last();
  status.durable_index = durable();
  status.commit = commit_;
  status.stable = stable_;
  status.diverged_after = facts_.diverged_after;
  status.resent_bytes = facts_.resent_bytes;
  if (!leads_) {
    return status;
  }
  status.lease_until = leading_.lease_until;
  status.peers.reserve(leading_.peers.size() + 1);
  status.peers.push_back({.id = self_,
                          .match = durable(),
                          .recently_active = true,
                          .disk_full = disk_.full,
                          .unfit = disk_.unfit});
  for (const Peer& peer : leading_.peers) {
    status.peers.push_back({.id = peer.id,
                            .match = peer.log.match,
                            .recently_active = now_ - peer.heard <= settings_.election_timeout_max,
                            .needs_snapshot = peer.log.flow == Flow::snapshot,
                            .learner = !peer.votes,
                            .disk_full = peer.full_since.has_value(),
                            .unfit = peer.unfit});
  }
  std::ranges::sort(status.peers, {}, &PeerStatus::id);
  return status;
}

}  // namespace ostraka::protocol::primary_backup
