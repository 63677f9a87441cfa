// A shard that is read now and then sleeps on: its leader's lease is that of its node.
//
// A member that agreed to sleep stood in the leader's term, and has said nothing to a third node
// for as long as its node's promises name the generation of that agreement. With those of a quorum
// no later leader can have been elected, and this one has applied all that was ever committed. Why:
// docs/design/0011-quiet-shards.md.
#include "replica/internal/replica_impl.h"
#include "replica/node_leases.h"
#include "replica/node_promises.h"

#include <algorithm>
#include <string>
#include <variant>

namespace ostraka::replica {
namespace {

// In a second. Each of them goes to the engine; more cost more than heartbeats and a cache.
constexpr std::uint32_t kSleepingReadsMax = 64;

}  // namespace

// A follower asks its leader as ever, and has all that is committed unless that one is awake.
bool Replica::Impl::sleeps_through_read() {
  if (parts_.leases == nullptr || leader().is_none() || parts_.host.is_silent(leader())) {
    return false;
  }
  const ClockSample sample = sample_clocks();
  if (sample.now - sleep_.reads_since >= base::Duration::seconds(1)) {
    sleep_.reads_since = sample.now;
    sleep_.reads = 0;
  }
  if (++sleep_.reads > kSleepingReadsMax) {
    return false;
  }
  // Deadlines are judged by the log time, which follows a step of the clock only with a quorum.
  return !leads() || (!work_.wants_clocks() && has_node_leases());
}

bool Replica::Impl::has_node_leases() {
  const std::vector<model::Member>& voters = parts_.protocol->configuration().voters;
  std::size_t promised = 0;
  for (const model::Member& voter : voters) {
    const auto agreed = std::ranges::find_if(
        sleep_.agreed, [&voter](const auto& each) { return each.first == voter.id; });
    const bool holds = agreed != sleep_.agreed.end() && agreed->second != 0 &&
                       parts_.leases->holds(voter.id, agreed->second) &&
                       peer_clocks_.may_rely_on(voter.id);
    promised += holds || voter.id == parts_.self ? 1 : 0;
  }
  return promised > voters.size() / 2;
}

// Members stay bound while this leader is awake, which costs nothing until one of them has to vote
// or leaves: it would end the promises for all shards of the two nodes, and wait for a lease. That
// is all that the loss of this word costs, too.
void Replica::Impl::release_members_for(const protocol::EventBody& body) {
  if (flags_.asleep || (!std::holds_alternative<protocol::TransferLeadership>(body) &&
                        !std::holds_alternative<protocol::ChangeMembership>(body) &&
                        !std::holds_alternative<protocol::StepDown>(body))) {
    return;
  }
  flags_.binds_members = false;
  ReadIndexRequest request;
  request.kind = ReadIndexKind::woken;
  request.ticket = sleep_.offer;
  std::string frame;
  encode(request, frame);
  for (const protocol::PeerStatus& peer : parts_.protocol->status().peers) {
    if (peer.id != parts_.self) {
      static_cast<void>(parts_.peers.send_read_index_request(parts_.shard, peer.id, frame));
    }
  }
}

void Replica::Impl::on_frame_of_promises(model::NodeId from, const ReadIndexRequest& request) {
  if (parts_.promises == nullptr) {
    return;
  }
  if (request.kind == ReadIndexKind::woken) {
    parts_.promises->release(parts_.shard, from, request.ticket);
    return;
  }
  ReadIndexReply reply;
  reply.kind = ReadIndexKind::promise;
  reply.ticket = request.ticket;
  reply.ok = true;
  reply.generation = parts_.promises->promise(from);
  std::string frame;
  encode(reply, frame);
  static_cast<void>(parts_.peers.send_read_index_reply(parts_.shard, from, frame));
}

}  // namespace ostraka::replica
