// The part of TransportImpl that manages links to peers: dialling, lineage, failure and redialling.
#include "base/assert.h"
#include "replication/peer/internal/transport_impl.h"

#include <algorithm>
#include <utility>

namespace ostraka::peer::internal {
namespace {

constexpr base::Duration kConnectTimeout = base::Duration::seconds(1);
// After a TLS handshake has timed out. The peer's machine is alive but busy, and attempts that are
// abandoned just as early would only add to its load.
constexpr base::Duration kSlowConnectTimeout = base::Duration::seconds(5);
constexpr base::Duration kRetryFirst = base::Duration::milliseconds(50);
constexpr base::Duration kRetryMax = base::Duration::seconds(1);
// A dying process closes its connections and its listener separately, so an attempt in between is
// accepted and then closed. Such an attempt is repeated before its result is trusted.
constexpr base::Duration kDyingRetry = base::Duration::milliseconds(10);
constexpr std::uint32_t kDyingRetries = 3;
constexpr base::Duration kHeldDialRetry = base::Duration::milliseconds(2);
// Longer than a peer takes to give up an unconfirmed connection and to dial again.
constexpr base::Duration kUnconfirmedCountsFor = base::Duration::seconds(5);

bool lacks(const model::Lineage& lineage, const model::LineagePoint& point) {
  return lineage.ancestry_of(point) == model::Ancestry::diverged;
}

// A short reason, for display next to an address.
std::string reason_of(const base::Error& failure) {
  if (failure.code == base::ErrorCode::connection_refused) {
    return "connection refused";
  }
  if (failure.code == base::ErrorCode::connection_closed) {
    return "connection closed";
  }
  if (failure.code == base::ErrorCode::deadline_exceeded) {
    return failure.context.contains("DNS") ? "DNS lookup timed out" : "no answer";
  }
  return failure.context.empty() ? failure.to_string() : failure.context;
}

}  // namespace

void TransportImpl::set_members(std::span<const model::Member> members) {
  OSTRAKA_ASSERT(handler_ != nullptr, "start() comes before set_members()");
  members_.assign(members.begin(), members.end());
  std::vector<model::NodeId> gone;
  for (auto it = peers_.begin(); it != peers_.end();) {
    Peer& peer = it->second;
    const auto same = std::ranges::find_if(members, [&peer](const model::Member& member) {
      return member.id == peer.member.id &&
             (member.incarnation.is_none() || peer.member.incarnation.is_none() ||
              member.incarnation == peer.member.incarnation);
    });
    if (same != members.end()) {
      ++it;
      continue;
    }
    if (peer.up) {
      gone.push_back(peer.member.id);
    }
    drop_link(peer);
    drop_input(peer);
    it = peers_.erase(it);
  }
  for (const model::Member& member : members) {
    if (member.id == options_.self) {
      continue;
    }
    const auto [it, added] = peers_.try_emplace(member.id);
    Peer& peer = it->second;
    const bool moved = !added && peer.member.peer_address != member.peer_address;
    const model::Incarnation learned = peer.member.incarnation;
    peer.member = member;
    if (member.incarnation.is_none()) {
      peer.member.incarnation = learned;
    }
    if (added) {
      peer.address = member.peer_address;
      peer.retry = executor_.make_timer([this, id = member.id] {
        if (Peer* again = find(id); again != nullptr) {
          dial(*again);
        }
      });
      dial(peer);
    } else if (moved) {
      move_to(peer, member.peer_address);
    }
  }
  for (const model::NodeId id : gone) {
    handler_->on_disconnected(id, false);
  }
}

// The membership's address is tried first, and this address if that fails.
void TransportImpl::try_address(model::NodeId member, const std::string& address) {
  Peer* peer = find(member);
  if (peer == nullptr || peer->address == address || peer->other == address) {
    return;
  }
  peer->other = address;
  if (peer->waiting) {
    std::swap(peer->address, peer->other);
    dial_again_now(*peer);
  }
}

// A working link is kept; the new address is used when it breaks.
void TransportImpl::move_to(Peer& peer, const std::string& address) {
  if (peer.address == address) {
    peer.other.clear();
  } else if (local_.keeper != nullptr &&
             local_.keeper->address_to_dial(peer.member.id, address).empty()) {
    peer.address = address;  // the node is starting, and its first addresses may be an original's
  } else if (peer.up) {
    peer.other = address;
  } else {
    peer.other = std::exchange(peer.address, address);
    drop_link(peer);
    peer.retry->disarm();
    dial(peer);
  }
}

TransportImpl::Peer* TransportImpl::find(model::NodeId id) {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

void TransportImpl::dial(Peer& peer) {
  peer.waiting = false;
  ++peer.generation;
  if (local_.keeper != nullptr) {
    std::string address = local_.keeper->address_to_dial(peer.member.id, peer.address);
    if (address.empty()) {
      peer.retry->arm(executor_.now() + kHeldDialRetry);
      return;
    }
    peer.address = std::move(address);
  }
  dial_channel(peer, kControl);
  dial_channel(peer, kBulk);
}

void TransportImpl::dial_channel(Peer& peer, std::uint8_t channel) {
  const bool is_slow = peer.failed && peer.failure.context.ends_with("no TLS handshake");
  network_.connect(peer.address,
                   executor_.now() + (is_slow ? kSlowConnectTimeout : kConnectTimeout),
                   [token = std::weak_ptr(token_), id = peer.member.id, channel,
                    generation = peer.generation](auto stream) {
                     if (const auto self = token.lock()) {
                       (*self)->on_dialled(id, channel, generation, std::move(stream));
                     }
                   });
}

void TransportImpl::on_dialled(model::NodeId id, std::uint8_t channel, std::uint64_t generation,
                               base::Result<std::unique_ptr<port::Stream>> stream) {
  Peer* peer = find(id);
  if (peer == nullptr || peer->generation != generation) {
    return;
  }
  if (!stream.has_value()) {
    link_failed(*peer, stream.error());
    return;
  }
  Session& session = add_session();
  peer->out[channel] = &session;
  session.dialled(std::move(*stream), id, channel);
}

base::Status TransportImpl::on_offer(Session& session, const LineageOffer& offer) {
  LineageKeeper& keeper = *local_.keeper;
  Peer* const peer = find(session.peer());
  if (peer == nullptr) {
    return base::fail(base::ErrorCode::connection_closed, "the member was removed");
  }
  if (lacks(offer.own, session.seen_before())) {
    keeper.on_copy(session.peer(), session.address());
    return base::fail(base::ErrorCode::history_diverged,
                      session.address() + " has a copied or rolled-back data directory");
  }
  if (lacks(keeper.own(), offer.seen)) {
    if (session.is_dialled()) {
      on_refused_as_duplicate(session);
    }
    return base::fail(base::ErrorCode::history_diverged,
                      session.address() + " knows another copy of this node's data directory");
  }
  const model::LineagePoint seen = keeper.seen(session.peer()).of(session.incarnation());
  if (session.timeline() == seen.timeline) {
    if (!session.is_dialled()) {
      session.confirm();
    }
  } else if (lacks(offer.own, seen)) {
    // This proves no copy: the sender may have restarted while its offer was on the way.
    return base::fail(base::ErrorCode::connection_closed, "an outdated handshake");
  } else if (session.is_dialled()) {
    adopt(*peer, {.incarnation = session.incarnation(), .point = offer.own.present()});
  } else {
    peer->unconfirmed_at = executor_.now();
    // The ping breaks a half-open link, or shows that the known process is alive.
    peer->up ? peer->out[kControl]->ping() : dial_again_now(*peer);
  }
  return {};
}

// Only the process at a member's own address is trusted. Any other may itself be a copy.
void TransportImpl::on_refused_as_duplicate(Session& session) {
  const Peer& peer = *find(session.peer());
  if (peer.address == local_.keeper->address_to_dial(peer.member.id, peer.member.peer_address)) {
    local_.keeper->on_superseded(peer.member.id);
  }
}

void TransportImpl::adopt(Peer& peer, const Sighting& process) {
  local_.keeper->remember(peer.member.id, process);
  peer.unconfirmed_at.reset();
  drop_input(peer);
  for (Session* session : awaiting_confirmation()) {
    if (session->peer() == peer.member.id) {
      session->timeline() == process.point.timeline ? session->confirm() : remove_session(*session);
    }
  }
}

void TransportImpl::refuse_duplicates() {
  for (Session* session : awaiting_confirmation()) {
    const Peer* const peer = find(session->peer());
    // A process without a lineage may be an older release that has replaced the waiting process.
    if (peer != nullptr && peer->up && !peer->out[kControl]->timeline().is_none() &&
        peer->out[kControl]->timeline() != session->timeline() &&
        peer->out[kControl]->was_alive_at(session->since())) {
      local_.keeper->on_copy(session->peer(), session->address());
      session->refuse_duplicate();
    }
  }
}

std::vector<Session*> TransportImpl::awaiting_confirmation() const {
  std::vector<Session*> found;
  for (const auto& [number, session] : sessions_) {
    if (session->is_unconfirmed() && !session->is_dialled()) {
      found.push_back(session.get());
    }
  }
  return found;
}

// Drops both connections of the link without notifying the handler.
void TransportImpl::drop_link(Peer& peer) {
  ++peer.generation;
  peer.sharing.stop_sending();
  for (Session* session : std::exchange(peer.out, {})) {
    if (session != nullptr && session != peer.sharing.dialled_input()) {
      remove_session(*session);
    }
  }
}

// Drops all connections on which the peer sends. The link must be down.
void TransportImpl::drop_input(Peer& peer) {
  for (Session* session : {peer.in[kControl], peer.in[kBulk], peer.sharing.take_dialled_input()}) {
    if (session != nullptr) {
      remove_session(*session);
    }
  }
  peer.in = {};
  peer.sharing.stop_receiving();
}

void TransportImpl::link_failed(Peer& peer, const base::Error& reason) {
  drop_link(peer);
  peer.is_unknown_to_peer = reason.code == base::ErrorCode::permission_denied;
  peer.failure = reason;
  peer.failed = true;
  if (peer.up) {
    // The handler is notified after the next attempt, which shows whether the process is gone.
    peer.up = false;
    peer.is_disconnect_pending = true;
    peer.failures = 0;
    dial(peer);
    return;
  }
  if (peer.is_disconnect_pending && reason.code == base::ErrorCode::connection_closed &&
      peer.failures < kDyingRetries) {
    ++peer.failures;
    peer.waiting = true;
    peer.retry->arm(executor_.now() + kDyingRetry);
    return;
  }
  schedule_retry(peer);
  if (std::exchange(peer.is_disconnect_pending, false)) {
    handler_->on_disconnected(peer.member.id, reason.code == base::ErrorCode::connection_refused);
  }
}

void TransportImpl::schedule_retry(Peer& peer) {
  const std::uint32_t doublings = std::min<std::uint32_t>(peer.failures, 5);
  const base::Duration step = std::min(kRetryFirst * (std::int64_t{1} << doublings), kRetryMax);
  const std::int64_t jittered = prng_.between(step.as_nanoseconds() / 2, step.as_nanoseconds());
  ++peer.failures;
  peer.waiting = true;
  if (!peer.other.empty()) {
    std::swap(peer.address, peer.other);
  }
  peer.retry->arm(executor_.now() + base::Duration::nanoseconds(jittered));
}

// The peer has just shown that it is up, so skip the backoff.
void TransportImpl::dial_again_now(Peer& peer) {
  if (peer.waiting) {
    peer.retry->disarm();
    dial(peer);
  }
}

std::vector<PeerConnectionStatus> TransportImpl::status() const {
  std::vector<PeerConnectionStatus> all;
  for (const auto& [id, peer] : peers_) {
    PeerConnectionStatus one;
    one.id = id;
    one.incarnation = peer.member.incarnation;
    one.connected = peer.up;
    one.is_unknown_to_peer = peer.is_unknown_to_peer;
    one.has_inbound_connection =
        std::ranges::any_of(peer.in, [](const Session* in) { return in != nullptr; }) ||
        (peer.unconfirmed_at.has_value() &&
         executor_.now() - *peer.unconfirmed_at < kUnconfirmedCountsFor);
    one.address = peer.up ? peer.address : peer.member.peer_address;
    one.failure = peer.failed ? reason_of(peer.failure) : std::string();
    for (const Session* session :
         {peer.out[kControl], peer.out[kBulk], peer.sharing.accepted_output()}) {
      one.queued_bytes += session != nullptr ? session->pending_bytes() : 0;
      one.sent_bytes += session != nullptr ? session->written_bytes() : 0;
    }
    if (peer.up) {
      one.version = peer.out[kControl]->version();
      one.knows = peer.out[kControl]->knows();
      one.round_trip = peer.out[kControl]->round_trip();
      one.fingerprints = peer.out[kControl]->fingerprints();
    }
    all.push_back(one);
  }
  return all;
}

}  // namespace ostraka::peer::internal
