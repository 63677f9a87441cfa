// Membership helpers shared by the engines: stateless validation of a change, and updating the peer
// list after a change. Pure functions; no threads.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/message.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

namespace ostraka::protocol {

// Null if there is no such member.
[[nodiscard]] const model::Member* find_member(const std::vector<model::Member>& members,
                                               model::NodeId id);
// A valid target has voters and sorted sets, is not joint, and has no voter that is also a learner.
[[nodiscard]] bool is_valid_membership(const model::Configuration& target);
// An identity stands for one disk history, so a member with a new disk needs a new identity.
[[nodiscard]] bool keeps_identities(const std::vector<model::Member>& before,
                                    const std::vector<model::Member>& after);
// The size of the symmetric difference.
[[nodiscard]] std::size_t difference(const std::vector<model::Member>& a,
                                     const std::vector<model::Member>& b);
// True if this node forms a quorum by itself.
[[nodiscard]] bool is_sole_voter(const model::Configuration& configuration, model::NodeId id);
// A server outside the newest configuration may be needed until that configuration is committed,
// because it may be the only server with the entry (Raft thesis 4.2.2). So this considers every
// configuration of `known` (oldest first) from the newest committed configuration on.
[[nodiscard]] bool may_still_vote(const std::vector<ConfigurationAt>& known,
                                  model::LogIndex committed, model::NodeId id);
// Implements Protocol::possible_members(). Each member is taken from its newest configuration.
[[nodiscard]] std::vector<model::Member> possible_members(const std::vector<ConfigurationAt>& known,
                                                          model::LogIndex committed);
// True if every quorum of `before` intersects every quorum of `after`.
[[nodiscard]] bool may_follow(const model::Configuration& before,
                              const model::Configuration& after);

// Rebuilds `peers`, sorted, from `configuration`. Remaining peers keep their state, and `fresh` is
// called for each new peer. A Peer has `id` and the flags `incoming` (in voters) and `outgoing` (in
// voters_outgoing).
template <typename Peer, typename Fresh>
void adopt_members(std::vector<Peer>& peers, const model::Configuration& configuration,
                   Fresh fresh) {
  std::vector<Peer> before = std::move(peers);
  peers.clear();
  const auto take = [&](const std::vector<model::Member>& members, bool Peer::* mark) {
    for (const model::Member& member : members) {
      auto peer = std::ranges::find(peers, member.id, &Peer::id);
      if (peer == peers.end()) {
        const auto known = std::ranges::find(before, member.id, &Peer::id);
        peers.push_back(known == before.end() ? Peer{} : std::move(*known));
        peer = std::prev(peers.end());
        peer->incoming = false;
        peer->outgoing = false;
        if (known == before.end()) {
          peer->id = member.id;
          fresh(*peer);
        }
      }
      if (mark != nullptr) {
        (*peer).*mark = true;
      }
    }
  };
  take(configuration.voters, &Peer::incoming);
  take(configuration.voters_outgoing, &Peer::outgoing);
  take(configuration.learners, nullptr);
  std::ranges::sort(peers, {}, &Peer::id);
}

}  // namespace ostraka::protocol
