#include "replication/replica/clock/peer_clocks.h"

#include "base/planted_bug.h"
#include "model/shard.h"

#include <algorithm>

namespace ostraka::replica {

using protocol::clock::RateVerdict;

void PeerClocks::ask() {
  const base::Instant asked = env_.executor.now();
  ReadIndexRequest request;
  request.kind = ReadIndexKind::monotonic_clock;
  // The reply echoes the send time, so unanswered probes leave no state.
  request.ticket = static_cast<std::uint64_t>(asked.as_nanoseconds());
  frame_.clear();
  encode(request, frame_);
  const model::Configuration& now = env_.protocol.configuration();
  for (const std::vector<model::Member>* voters : {&now.voters, &now.voters_outgoing}) {
    for (const model::Member& member : *voters) {
      if (member.id != env_.self && clocks_.should_probe(member.id, asked)) {
        // Every node has a meta shard replica, which answers.
        static_cast<void>(env_.peers.send_read_index_request(model::kMetaShard, member.id, frame_));
      }
    }
  }
}

void PeerClocks::on_reply(model::NodeId from, const ReadIndexReply& reply) {
  clocks_.on_reply(from, reply, env_.executor.now(), env_.options.clock_difference_per_mille);
}

bool PeerClocks::may_rely_on(model::NodeId voter) const {
  const protocol::clock::RateEstimator* const rate = clocks_.find(voter, env_.executor.now());
  return rate == nullptr || rate->verdict() == RateVerdict::within ||
         planted(base::PlantedBug::replica_clock_rates_ignored);
}

std::vector<PeerClock> PeerClocks::status() const {
  std::vector<PeerClock> clocks;
  const auto add = [this, &clocks](const model::Member& voter) {
    const protocol::clock::RateEstimator* const rate = clocks_.find(voter.id, env_.executor.now());
    if (rate != nullptr && std::ranges::find(clocks, voter.id, &PeerClock::id) == clocks.end()) {
      clocks.push_back({.id = voter.id,
                        .differs = rate->verdict() == RateVerdict::beyond,
                        .parts_per_million = rate->parts_per_million()});
    }
  };
  std::ranges::for_each(env_.protocol.configuration().voters, add);
  std::ranges::for_each(env_.protocol.configuration().voters_outgoing, add);
  return clocks;
}

}  // namespace ostraka::replica
