// Tests that the limits of different modules are compatible. The largest request must fit into the
// log and reach every member, and the largest reply must get from the leader to the client's node.
#include "gateway/resp/options.h"
#include "replication/peer/transport.h"
#include "replication/replica/options.h"
#include "replication/replica_store/store.h"
#include "routing/router/node_router.h"

#include <gtest/gtest.h>

namespace ostraka::node {
namespace {

constexpr std::size_t kBesides = 1U << 20;  // headers, and small commands in the same frame

TEST(Limits, WhatAClientMaySendReachesEveryMember) {
  const gateway::resp::ConnectionLimits client;
  const replica::Options replica;
  const peer::TransportOptions transport;
  // Each operation has a header of its own in the encoded command.
  EXPECT_GE(replica.request_bytes_max, client.requests.request_bytes_max + 4 * kBesides);
  EXPECT_GE(replica.proposal_bytes_max, replica.request_bytes_max + 4 * kBesides);
  EXPECT_GE(router::RouterOptions().session_bytes_max, replica.request_bytes_max);
  EXPECT_GE(transport.frame_bytes_max, replica.request_bytes_max + kBesides);
  EXPECT_GE(peer::kFrameBytesFirst, replica.request_bytes_first + kBesides);
}

// A shard leaves an eighth of the shared budget to the other shards (base/budget.h).
TEST(Limits, TheLargestCommandFindsRoomBesideAnotherShardsLargest) {
  const replica::Options replica;
  const store::SharedBytes shared;
  EXPECT_GE(shared.proposals / 8 * 7, 2 * replica.request_bytes_max);
  EXPECT_GE(shared.log_cache, replica.log_cache_bytes);
  EXPECT_GE(shared.kept_log, store::Options().log_keep_bytes);
  EXPECT_EQ(shared.records, kv::StateMachineOptions().cache_bytes);
}

TEST(Limits, WhatAClientMayBeSentReachesItsNode) {
  const gateway::resp::ConnectionLimits client;
  EXPECT_GE(peer::TransportOptions().frame_bytes_max, client.output_bytes_max + kBesides);
}

}  // namespace
}  // namespace ostraka::node
