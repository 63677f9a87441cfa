// The state of a primary-backup replica, by purpose. Plain values; the logic is in step_*.cc.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/primary_config.h"
#include "protocol/core/append_tokens.h"
#include "protocol/core/event.h"
#include "protocol/core/flow/progress.h"
#include "protocol/core/flow/removed_peers.h"
#include "protocol/core/lazy_timer.h"
#include "protocol/core/reads/read_queues.h"
#include "protocol/core/ring.h"
#include "protocol/primary_backup/types.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::protocol::primary_backup {

// A clock reading that a peer reported. Heartbeats of later rounds were sent after that reading.
struct ReportedTime {
  model::LogIndex time;  // none if the peer's clock is not trusted
  std::uint64_t round = 0;
  base::Instant heard = {};  // on this node's clock
};

// The stable index of one heartbeat round trip ago, measured for one peer. Under load a distant
// peer is always that far behind, so a fixed interval would never let it become a backup.
class CatchUpMark {
 public:
  explicit CatchUpMark(model::LogIndex stable = {}) : mark_(stable), next_(stable) {}

  // Called before heartbeat `round` is sent. `answered`: the newest round the peer confirmed.
  void advance(model::LogIndex stable, std::uint64_t round, std::uint64_t answered) {
    if (answered >= next_round_) {
      mark_ = next_;
      next_ = stable;
      next_round_ = round;
    }
  }
  [[nodiscard]] bool is_reached_by(model::LogIndex match) const { return match >= mark_; }

 private:
  model::LogIndex mark_;
  model::LogIndex next_;  // becomes the mark when next_round_ is confirmed
  std::uint64_t next_round_ = 0;
};

struct Peer {
  model::NodeId id;
  bool votes = false;
  // A backup in the known configuration or in the requested configuration.
  bool is_in_sync = false;
  std::optional<base::Instant> joining_since;  // commits wait for it, so that it can catch up
  base::Instant tail_leases_end;               // of those granted before it began to join
  base::Instant joins_again_at;                // backoff after it failed to catch up in time
  CatchUpMark catch_up;
  Progress log;
  base::Instant heard;
  base::Instant stored_at;  // when match last rose or reached the local durable index
  std::optional<base::Instant> full_since;
  bool is_unreachable = false;  // connections broke since its last reply
  bool unfit = false;
  std::uint64_t round = 0;    // newest heartbeat round that it confirmed
  base::Instant lease_stamp;  // send time of the heartbeat with its newest promise
  std::uint64_t serial = 0;   // of the configuration that it knows
  ReportedTime told;          // its newest clock reading
  ReportedTime to_grant;      // an earlier reading, held until all have promised since
  base::Instant reads_until;  // it may hold a tail lease until then
};

struct Durability {
  AppendTokens writes;
  DurableIndex log;
  AppendToken hard_state;  // the write that carries the epoch in use
};

struct Change {
  RequestId id;
  std::shared_ptr<const model::Configuration> target;
  base::Instant deadline;
};

// The primary's state for one epoch.
struct Leading {
  std::vector<Peer> peers;  // sorted by id
  std::uint64_t round = 0;
  base::Instant since;
  base::Instant awake_since;  // earlier time does not count as a peer's silence
  base::Instant lease_until;  // never = no in-sync backup; zero = no lease
  model::LogIndex first_of_epoch;
  std::uint64_t unstable_bytes = 0;
  bool lacks_backups = false;  // protection mode: nothing can be committed now
  std::optional<Change> change;
  RemovedPeers removed;
  PendingReads reads;
  Ring<PendingRead> reads_after;  // confirmed reads that wait for their index to commit
  LazyTimer trailing{kTrailingTimer};
  // Chain replication only:
  model::LogIndex sent_to_tail;  // the tail may have committed up to here
  base::Instant direct_until;    // bypass the chain until then, after a message loss
  // Performance mode: entries that are committed only once they are stable.
  Ring<model::LogIndex> commit_barriers;
  model::LogIndex early_after;  // nothing is committed early until this entry is stable
  bool holds_commits = false;   // the shard is leaving performance mode
  std::optional<model::Replication> wanted_rules;  // those of the keyspace, once they are offered
};

// A backup's state for one epoch.
struct Following {
  model::NodeId primary;    // none until its first message
  model::LogIndex matched;  // up to here the log equals the primary's
  bool ack_owed = false;    // an acknowledgement waits for a write
  // The primary's log has all entries that were acknowledged or applied here. Until that is known,
  // the replica accepts no entries.
  bool matches_primary = false;
  // The tail of a chain only:
  model::LogIndex passed;  // came through the whole chain: committed once locally durable
  base::Instant reads_until;
};

// Failure detection: decides when to request a failover.
struct Watch {
  LazyTimer timer{kWatchTimer};
  base::Instant due = base::Instant::never();  // of the timer
  base::Instant started;
  base::Instant heard;  // last sign of the primary: a message or its configuration
  bool is_unreachable = false;
  bool was_deposed = false;      // and has not heard from its successor yet
  base::Instant promised_until;  // only extended; covers promises from before a restart
  model::NodeId suspect;         // the primary that this node has asked to replace
};

}  // namespace ostraka::protocol::primary_backup
