// Which members should vote in the meta shard. Design: docs/design/0030.
//
// Threads: pure functions.
#pragma once

#include "model/ids.h"
#include "model/membership.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cluster {

// Ordered from worst to best.
enum class MemberHealth : std::uint8_t {
  lost,     // silent for --dead-after
  unready,  // silent, lagging or unfit
  ready,    // answers and has caught up
  steady,   // has been ready, in its present role, for some time
};

struct VoterCandidate {
  model::NodeId id;
  bool votes = false;
  MemberHealth health = MemberHealth::steady;
  std::string zone = {};  // empty: unknown
  bool is_draining = false;
  bool must_stay = false;  // it leads, or an operator promoted it: replaced only when lost
  bool leads = false;
  bool is_preferred = false;  // has the label of the cluster's preferred leaders
  bool is_witness = false;
};

struct VoterChange {
  std::vector<model::NodeId> promoted = {};  // empty: no change
  model::NodeId demoted = {};                // none: no voter is demoted
  std::string reason = {};                   // for the log
};

// The next change, if any. `members`: all voters and learners, sorted by id.
[[nodiscard]] VoterChange plan_voters(const std::vector<VoterCandidate>& members);

// The voter to which the leader should transfer leadership; none if it should keep it.
[[nodiscard]] model::NodeId plan_leader(const std::vector<VoterCandidate>& members);

// The learner that takes over when voter `removed` leaves a cluster with three voters; none when no
// learner is needed or ready.
[[nodiscard]] model::NodeId successor_of_voter(std::vector<VoterCandidate> members,
                                               model::NodeId removed);

// Requires that `now` is not joint and has the nodes of `change` in their old roles.
[[nodiscard]] std::shared_ptr<const model::Configuration> with_change(
    const model::Configuration& now, const VoterChange& change);

// The `status` warning for a cluster of `members` nodes; empty if it has enough voters.
[[nodiscard]] std::string voter_warning(std::size_t members, std::size_t voters,
                                        std::size_t reachable_voters);

}  // namespace ostraka::cluster
