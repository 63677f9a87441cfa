// Tests of which followers may trail the commit quorum.
#include "protocol/core/flow/trailing.h"

#include "model/ids.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace ostraka::protocol {
namespace {

constexpr model::NodeId kLeader{1};

struct Peer {
  model::NodeId id;
  model::LogIndex match;
  bool incoming = true;
  bool outgoing = false;
};

using Numbers = std::vector<std::uint32_t>;

// Voters 1, 2, ... with these match indices; node 1 leads.
std::vector<Peer> voters(const std::vector<std::uint64_t>& matches) {
  std::vector<Peer> peers;
  peers.reserve(matches.size());
  for (const std::uint64_t match : matches) {
    peers.push_back({.id = model::NodeId(static_cast<std::uint32_t>(peers.size() + 1)),
                     .match = model::LogIndex(match)});
  }
  return peers;
}

Numbers trailing(const std::vector<Peer>& peers, std::size_t quorum) {
  Numbers found;
  for (const Peer& peer : peers) {
    if (peer.id != kLeader && is_trailing(peer, peers, kLeader, quorum)) {
      found.push_back(peer.id.value());
    }
  }
  return found;
}

TEST(Trailing, IsTheFollowerThatIsBehind) { EXPECT_EQ(trailing(voters({9, 7, 9}), 2), Numbers{2}); }

TEST(Trailing, IsOfEqualsTheHigherNumber) { EXPECT_EQ(trailing(voters({9, 9, 9}), 2), Numbers{3}); }

TEST(Trailing, AsManyAsCommitAreNot) {
  EXPECT_EQ(trailing(voters({9, 5, 9, 7, 8}), 3), (Numbers{2, 4}));
}

TEST(Trailing, NobodyIsWhenAllAreNeeded) {
  EXPECT_EQ(trailing(voters({9, 3}), 2), Numbers{});
  EXPECT_EQ(trailing(voters({9, 3, 4}), 3), Numbers{});
}

TEST(Trailing, ALeaderWithoutAVoteDoesNotCommit) {
  std::vector<Peer> peers = voters({9, 9, 9, 9});
  peers[0].incoming = false;
  EXPECT_EQ(trailing(peers, 2), Numbers{4});
}

TEST(Trailing, ALearnerIs) {
  std::vector<Peer> peers = voters({9, 3, 9});
  peers[2].incoming = false;
  EXPECT_EQ(trailing(peers, 2), Numbers{3});
}

TEST(Trailing, NobodyIsWhileTwoElectoratesDecide) {
  std::vector<Peer> peers = voters({9, 7, 9});
  peers[1].outgoing = true;
  EXPECT_EQ(trailing(peers, 2), Numbers{});
}

}  // namespace
}  // namespace ostraka::protocol
