// What a copy remembers, grouped by purpose. Plain values; the rules are in the step files.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/primary_config.h"
#include "protocol/core/append_tokens.h"
#include "protocol/core/event.h"
#include "protocol/core/flow/progress.h"
#include "protocol/core/lazy_timer.h"
#include "protocol/core/reads/read_queues.h"
#include "protocol/core/ring.h"
#include "protocol/primary_backup/types.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::protocol::primary_backup {

// A time of a peer's clock that it has told; heartbeats of later rounds left after it.
struct ReportedTime {
  model::LogIndex time;  // none: its clock is not to be relied on
  std::uint64_t round = 0;
};

// Another member, at the primary.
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
  bool is_in_sync =
      false;  // named by the appointment that is known, or by the one that is asked for
  std::optional<base::Instant> joining_since;  // waited for, so that it can come to count
  base::Instant joins_again_at;                // after it did not catch up in time
  CatchUpMark catch_up;
  Progress log;
  base::Instant heard;
  base::Instant stored_at;  // match rose, or it had all that is durable here
  std::optional<base::Instant> full_since;
  bool is_unreachable = false;  // connections broke since it was heard
  bool unfit = false;
  std::uint64_t round = 0;    // newest heartbeat round that it confirmed
  base::Instant lease_stamp;  // send time of the newest heartbeat that it promised on
  std::uint64_t serial = 0;   // of the appointment that it knows
  ReportedTime told;          // the newest
  ReportedTime to_grant;      // an earlier one, until all have promised since
  base::Instant reads_until;  // it may hold the lease of a tail until then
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

// Of the primary, for one epoch.
struct Leading {
  std::vector<Peer> peers;  // sorted by id
  std::uint64_t round = 0;
  base::Instant since;
  base::Instant awake_since;  // time before this counts against no peer
  base::Instant lease_until;  // never = no backup counts; the origin = none
  model::LogIndex first_of_epoch;
  std::uint64_t unstable_bytes = 0;
  bool lacks_backups = false;  // in the mode protection: nothing can be committed now
  std::optional<Change> change;
  PendingReads reads;
  Ring<PendingRead> reads_after;  // confirmed; they wait for the commit of their index
  LazyTimer trailing{kTrailingTimer};
  // Of a chain:
  model::LogIndex released;    // the tail may have committed up to here
  base::Instant direct_until;  // something was lost on its way along the chain
  // In the mode performance: entries that are committed only when they are stable.
  Ring<model::LogIndex> guarded;
};

// Of the others, for one epoch.
struct Following {
  model::NodeId primary;    // none until it was heard
  model::LogIndex matched;  // up to here the log equals the primary's
  bool ack_owed = false;    // waits for a write
  // What was answered or applied here is in the primary's log. Until then nothing is taken.
  bool matches_primary = false;
  // Of a tail:
  model::LogIndex passed;  // came along the whole chain: committed once it is durable here
  base::Instant reads_until;
};

// When to take over.
struct Watch {
  LazyTimer timer{kWatchTimer};
  base::Instant due = base::Instant::never();  // of the timer
  base::Instant started;
  base::Instant heard;  // of the primary, or of its appointment
  bool is_unreachable = false;
  bool was_deposed = false;      // and has not heard its successor
  base::Instant promised_until;  // only ever extended; also what an earlier life may have promised
  model::NodeId suspect;         // whose place this node has asked for
};

}  // namespace ostraka::protocol::primary_backup
