// Election logic shared by the engines with terms or ballots: a voter's lease promise to its
// leader, and randomised election timeouts. Each engine decides which candidates a promise blocks
// and what an election requires.
//
// Value types; no threads.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/protocol.h"

#include <cstdint>

namespace ostraka::protocol {

// A voter's promise to support no other candidate before `until` on its own clock
// (protocol/core/reads/lease.h). The promise is only extended, or replaced by a promise to a later
// leader. A lost connection does not end it.
struct LeasePromise {
  base::Instant until;
  model::Term term;         // of the leader that requested the promise
  std::uint64_t round = 0;  // of the heartbeat that requested it
  // Any promise made before the last restart, in whatever round, has expired by this time.
  base::Instant prior_promise_until;

  // Promises until `to`, in reply to heartbeat `round` of the leader of term `asking`.
  void extend(base::Instant to, model::Term asking, std::uint64_t asking_round);
  // Only two leaders can release a promise early: the leader that holds it, which gave up its lease
  // after `round_` before saying so, and a leader of a later term, whose election proves that the
  // earlier lease has expired.
  [[nodiscard]] bool is_released(model::Term by, std::uint64_t upto_round, base::Instant now) const;
};

// How long a follower waits for its leader; drawn again for each period. With `leader_gone` the
// timeout is short, because the other followers will notice within a few heartbeats.
[[nodiscard]] base::Duration random_election_timeout(const Settings& settings, bool leader_gone,
                                                     base::Prng& prng);
// Limits consecutive short election rounds. Each round discards the replies to the previous round,
// so nodes whose round trip exceeds a short round would never elect a leader.
inline constexpr std::uint32_t kShortRoundsMax = 8;
// A short random delay that staggers the followers of an unreachable leader.
[[nodiscard]] base::Duration random_early_campaign(const Settings& settings, base::Prng& prng);

}  // namespace ostraka::protocol
