#include "cluster/membership/voter_check.h"

#include "base/assert.h"
#include "cluster/reports/shard_report.h"
#include "model/replication_descriptor.h"

#include <algorithm>
#include <cstddef>

namespace ostraka::cluster {
namespace {

const protocol::PeerStatus* status_of_peer(const protocol::ProtocolStatus& status,
                                           model::NodeId node) {
  const auto at = std::ranges::find(status.peers, node, &protocol::PeerStatus::id);
  return at == status.peers.end() ? nullptr : &*at;
}

std::ptrdiff_t healthy_voters(const model::Configuration& members,
                              const protocol::ProtocolStatus& status) {
  return std::ranges::count_if(members.voters, [&status](const model::Member& voter) {
    const protocol::PeerStatus* peer = status_of_peer(status, voter.id);
    return peer != nullptr && peer->recently_active && !peer->unfit;
  });
}

}  // namespace

base::Status check_voters(model::ShardId shard, const model::Configuration& target,
                          const model::Configuration& now, const protocol::ProtocolStatus& status) {
  OSTRAKA_ASSERT(!target.voters.empty(), "a replica move leaves the shard a voter");
  std::size_t answering = 0;
  bool promotes_unfit = false;
  for (const model::Member& voter : target.voters) {
    const protocol::PeerStatus* peer = status_of_peer(status, voter.id);
    answering += peer != nullptr && peer->recently_active ? 1 : 0;
    const bool is_new =
        std::ranges::find(now.voters, voter.id, &model::Member::id) == now.voters.end();
    if (is_new && (peer == nullptr || !is_current(*peer, status))) {
      return base::fail(base::ErrorCode::snapshot_required, "a new voter has not caught up");
    }
    // A log-only replica is always unfit to lead, which says nothing about its disk.
    promotes_unfit = promotes_unfit || (is_new && peer->unfit && !voter.is_log_only);
  }
  // A primary-backup shard reconfigures without a majority, and its primary manages the backups.
  if (model::descriptor_of(shard).needs_majority && answering < target.voters.size() / 2 + 1) {
    return base::fail(base::ErrorCode::no_quorum,
                      "the shard would have no reachable majority afterwards");
  }
  // A damaged replica stores the log, and so looks current. The voters that leave are deleted, and
  // may have the only data from which it can be repaired.
  const std::ptrdiff_t healthy = healthy_voters(target, status);
  if (healthy < healthy_voters(now, status) && (promotes_unfit || healthy == 0)) {
    return base::fail(base::ErrorCode::busy,
                      "a healthy voter would leave in favour of one with a damaged or slow disk");
  }
  return {};
}

}  // namespace ostraka::cluster
