// Holds the replies of completed writes until the standby has confirmed them.
//
// Replies that arrive during a query (timestamp_query.h) share the next query. While replies wait,
// the holder polls the mode record. A reply is released by a confirmation of its query's
// timestamp, or by a record that was read after the write and shows that nobody has to be waited
// for.
//
// Invariant: a write is acknowledged only if the standby has it, or the mode was off after it.
//
// Failures:
// - The standby, a shard or the meta shard is unavailable: replies end with unknown_outcome at
//   their deadline. The holder keeps polling, and refuses new writes until it sees a confirmation.
// - The cluster is fenced, or has erased its data to follow another: the replies end with
// unknown_outcome.
//
// Threads: one reactor. Callbacks run in a later turn. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/sync/footprint.h"
#include "cluster/standby/sync/mode_record.h"
#include "cluster/standby/sync/timestamp_query.h"
#include "port/executor.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>

namespace ostraka::standby {

struct HoldLimits {
  base::Duration time_max = base::Duration::seconds(5);  // for calls with a later deadline
  // New writes are refused while a write has been unconfirmed for this long.
  base::Duration stall_after = base::Duration::seconds(5);
  std::size_t replies_max = 100'000;
  std::size_t bytes_max = std::size_t{64} << 20;  // of commands and results
};

struct HeldReply {
  std::uint64_t pair_id = 0;  // under which the write was done; 0: unknown
  std::size_t bytes = 0;
  base::Instant deadline = base::Instant::never();
};

class ReplyHolder {
 public:
  using Ticket = std::uint64_t;  // never 0
  // Errors: unknown_outcome.
  using OnRelease = std::move_only_function<void(const base::Status&)>;
  // Receives each record before the replies that it releases.
  using OnRecord = std::function<void(const ModeRecord&)>;

  ReplyHolder(const LocalCluster& cluster, OnRecord on_record, HoldLimits limits = {});

  // Whether a new write may start. Errors: no_quorum (the standby is stalled), busy.
  [[nodiscard]] base::Status admit() const;
  // With an empty footprint, the reply waits only for a mode record.
  [[nodiscard]] Ticket hold(const Footprint& footprint, HeldReply reply, OnRelease on_release);
  // Forgets the reply without calling back.
  void cancel(Ticket ticket);

  [[nodiscard]] bool is_stalled() const;
  [[nodiscard]] std::size_t held() const { return held_.size(); }
  // How many replies have ended with an error.
  [[nodiscard]] std::uint64_t unconfirmed() const { return unconfirmed_; }

 private:
  struct Held {
    HeldReply reply;
    model::KeyspaceId last_part;
    OnRelease on_release;
  };
  // The replies after the previous batch's, up to `last`.
  struct Batch {
    Ticket last = 0;
    base::Instant since;
    codec::Timestamp timestamp = 0;
  };

  void proceed();
  void arm(base::Instant at);
  void begin_batch();
  void on_record(Ticket last_before, const ModeRecord& record);
  void release_confirmed();
  void forget_batches();
  void expire(base::Instant now);
  // Releases the replies up to `last` that `is_due` selects.
  void release(Ticket last, const std::function<bool(const Held&)>& is_due,
               const base::Status& status);
  [[nodiscard]] base::Instant unconfirmed_since() const;

  const LocalCluster& cluster_;
  const OnRecord on_record_;
  const HoldLimits limits_;
  std::map<Ticket, Held> held_;
  std::size_t held_bytes_ = 0;
  Ticket last_ticket_ = 0;
  base::Instant next_deadline_ = base::Instant::never();  // may be too early

  Footprint unbatched_;
  base::Instant unbatched_since_;
  std::unique_ptr<TimestampQuery> query_;  // of the last batch, whose timestamp is not set yet
  std::deque<Batch> batches_;              // not confirmed yet
  Ticket last_confirmed_ = 0;              // these replies may still wait for a copy of their part

  ModeRecord record_;
  base::Instant read_at_;
  base::Instant armed_at_ = base::Instant::never();
  std::uint64_t unconfirmed_ = 0;
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup reading_{cluster_.executor};  // at most one read of the mode record
};

}  // namespace ostraka::standby
