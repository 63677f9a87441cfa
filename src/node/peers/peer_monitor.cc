#include "node/peers/peer_monitor.h"

#include "cluster/membership/members.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::node {

namespace {

// A restarting member is back within this time.
const base::Duration kAbsenceLogDelay = base::Duration::seconds(2);
const base::Duration kPauseFirst = base::Duration::seconds(60);
const base::Duration kPauseMax = base::Duration::seconds(3600);
const base::Duration kQuietFirst = base::Duration::seconds(1);
const base::Duration kQuietMax = base::Duration::seconds(60);

struct Side {
  std::size_t missing = 0;  // additional voters needed for a majority
  std::string text;
};

Side look_at(const std::vector<model::Member>& voters, model::NodeId self,
             const std::vector<peer::PeerConnectionStatus>& peers) {
  const std::size_t needed = voters.size() / 2 + 1;
  std::size_t here = 0;
  std::string absent;
  for (const model::Member& voter : voters) {
    const peer::PeerConnectionStatus* peer = find_peer(peers, voter.id);
    if (voter.id == self || (peer != nullptr && peer->connected)) {
      ++here;
    } else {
      absent += (absent.empty() ? "" : ", ") + describe_absent(voter, peer);
    }
  }
  Side side{.missing = needed > here ? needed - here : 0, .text = {}};
  side.text =
      fmt::format("{} of {} voters are needed and {} can be reached", needed, voters.size(), here);
  if (!absent.empty()) {
    side.text += "; missing: " + absent;
  }
  return side;
}

}  // namespace

const peer::PeerConnectionStatus* find_peer(const std::vector<peer::PeerConnectionStatus>& peers,
                                            model::NodeId id) {
  const auto at = std::ranges::find(peers, id, &peer::PeerConnectionStatus::id);
  return at == peers.end() ? nullptr : &*at;
}

std::string describe_absent(const model::Member& member, const peer::PeerConnectionStatus* peer) {
  const std::string reason = peer == nullptr || peer->failure.empty() ? "no answer" : peer->failure;
  return fmt::format("{} at {} ({})", member.name, member.peer_address, reason);
}

void PeerMonitor::tick() {
  if (node_.parts.transport == nullptr) {
    return;
  }
  const base::Instant now = node_.now();
  const std::vector<peer::PeerConnectionStatus> peers = node_.parts.transport->status();
  std::erase_if(reported_,
                [&peers](const auto& each) { return find_peer(peers, each.first) == nullptr; });
  for (const peer::PeerConnectionStatus& peer : peers) {
    const auto [at, added] = reported_.try_emplace(peer.id);
    LogState& told = at->second;
    if (added) {
      told.lost_since = now;
      told.next = now + kAbsenceLogDelay;
      told.pause = kPauseFirst;
      told.quiet = kQuietFirst;
    }
    if (peer.connected != told.connected) {
      log_change(node_.name_of(peer.id), peer, told);
    } else if (!peer.connected && now >= told.next) {
      log_absence(node_.name_of(peer.id), peer, told);
    }
  }
}

// A flapping connection is logged at growing intervals, and its final state is always logged.
void PeerMonitor::log_change(const std::string& name, const peer::PeerConnectionStatus& peer,
                             LogState& told) {
  const base::Instant now = node_.now();
  if (now < told.quiet_until) {
    return;
  }
  const bool was_stable = now > told.quiet_until + kQuietMax;
  told.quiet = was_stable ? kQuietFirst : std::min(told.quiet * 2, kQuietMax);
  told.quiet_until = now + told.quiet;
  told.connected = peer.connected;
  if (peer.connected) {
    node_.environment.log.write(LogLevel::info,
                                fmt::format("connected to {} at {}", name, peer.address));
    return;
  }
  node_.environment.log.write(LogLevel::warning,
                              fmt::format("lost the connection to {} at {}: {}", name, peer.address,
                                          peer.failure.empty() ? "no answer" : peer.failure));
  told.lost_since = now;
  told.next = now + kAbsenceLogDelay;
  told.pause = kPauseFirst;
}

void PeerMonitor::log_absence(const std::string& name, const peer::PeerConnectionStatus& peer,
                              LogState& told) {
  const base::Instant now = node_.now();
  node_.log(LogLevel::warning,
            fmt::format("{} cannot be reached at {} for {} s: {}; retrying", name, peer.address,
                        (now - told.lost_since).as_milliseconds() / 1000,
                        peer.failure.empty() ? "no answer" : peer.failure));
  told.next = now + told.pause;
  told.pause = std::min(told.pause * 4, kPauseMax);
}

Wait awaited_members(const model::Configuration& members, model::NodeId self,
                     const std::vector<peer::PeerConnectionStatus>& peers) {
  Side side = look_at(members.voters, self, peers);
  if (members.is_joint()) {
    // A joint configuration needs both majorities; report the one that lacks more voters.
    Side outgoing = look_at(members.voters_outgoing, self, peers);
    side = outgoing.missing > side.missing ? std::move(outgoing) : std::move(side);
  }
  const bool heard =
      peers.empty() ||
      std::ranges::any_of(peers, &peer::PeerConnectionStatus::has_inbound_connection);
  Wait wait{.majority_missing = side.missing > 0, .text = {}};
  wait.text = wait.majority_missing ? side.text : "an election is under way: " + side.text;
  if (!heard) {
    wait.text += "; no other member has a connection to this node";
  }
  return wait;
}

}  // namespace ostraka::node
