// Switchover: the standby and the primary exchange their roles without losing a write.
//
// 1. The standby stores the number of a new attempt, and asks the primary to demote itself.
// 2. The primary checks that it can call the standby, becomes `demoting`, sets its fences to
//    read_only, waits for its prepared transactions, and replies with its last change.
// 3. The standby applies everything up to that change, stops following, and closes its latest
//    timestamp in all shards. It then commits the role `primary` in the next term.
// 4. The new primary opens its fences, and repeats the handover until the old primary follows it
//    from that timestamp (primary_duty.cc).
//
// This class is the standby's side of steps 1 to 3.
//
// Invariant: at most one cluster accepts writes, and that cluster has every acknowledged write. The
// standby decides each attempt with one commit, either step 3 or a cancellation. The primary
// accepts writes again only when it is told of a cancellation.
//
// Failures:
// - The primary refuses, or a step misses the deadline: the standby commits the cancellation, and
//   repeats it to the primary until that has reopened.
// - The standby's leader changes before step 3: the next leader cancels the attempt.
// - The primary's leader changes: the next leader closes the fences again from the stored role.
// - A request to demote arrives after its cancellation: the primary has stored the attempt's
//   number, and refuses.
// - An unsafe recovery in the old primary before the handover: it becomes a stopped standby.
// - The link fails after step 2: the primary stays `demoting` until the link returns.
//
// Threads: one reactor. The run and the follower outlive it. Destruction runs no callbacks.
#pragma once

#include "cluster/standby/follow/follower.h"
#include "cluster/standby/roles/duty.h"
#include "cluster/standby/roles/peer_call.h"
#include "cluster/standby/shards/fence_round.h"
#include "cluster/standby/shards/shard_round.h"
#include "codec/txn/mvcc.h"
#include "port/executor.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::standby {

class Switchover {
 public:
  // Requires a stored attempt. Continues it if it was ordered on this node, and else cancels it.
  Switchover(Run& run, Follower& follower);

  [[nodiscard]] std::uint64_t attempt() const { return attempt_; }
  void describe(Status& status) const;

 private:
  void ask_to_demote();
  void catch_up(codec::Timestamp last_change);
  void close_fences();
  void close_timestamp_and_take_over(const FenceOutcome& outcome);
  void cancel(const std::string& reason);
  void announce_cancellation();
  // Cancels the attempt if the step has failed. True if the attempt goes on.
  [[nodiscard]] bool has_passed(const base::Status& step);

  Run& run_;
  Follower& follower_;
  const std::uint64_t attempt_;
  PeerCall primary_;
  std::vector<model::KeyspaceId> parts_;
  std::unique_ptr<FenceRound> fences_;
  std::unique_ptr<ShardRound> closing_;
  const char* awaited_ = "";  // continues "... in time: "
  bool is_decided_ = false;
  std::unique_ptr<port::Timer> deadline_;
};

}  // namespace ostraka::standby
