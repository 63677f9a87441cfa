// What a leader knows about one follower's log, and the flow control for that follower. The
// counterpart of tracker.Progress in etcd's raft; all four engines use it.
//
// A slow follower must not be treated as if messages were lost. Nothing is sent twice until the
// follower is overdue and has been asked what it has (protocol/raft/README.md, "Slow is not lost").
//
// A value; no threads. The engine composes the messages and decides when to change the flow.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/flow/in_flight.h"
#include "protocol/core/message.h"
#include "protocol/core/protocol.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::protocol {

enum class Flow : std::uint8_t {
  absent,     // Zab only: the follower has no session with this leader, and is sent nothing
  probe,      // looking for the last entry in common: one message, then wait
  replicate,  // sending ahead within the window
  snapshot,   // the log no longer reaches back: waiting for SnapshotSent
};

struct Progress {
  Flow flow = Flow::probe;
  bool probe_sent = false;        // a probe is out: wait for its acknowledgement
  model::LogIndex probe_last;     // the last entry that the newest probe carried, or asked about
  std::uint64_t asked_round = 0;  // newest heartbeat round when it was last probed or asked
  base::Duration wait_timeout;    // without progress for this long, it is asked what it has
  base::Instant moved_at;         // match or received rose, the window was empty, or it was asked
  model::LogIndex match;          // durable on the follower, and equal to the leader's log
  model::LogIndex received;       // at least in the follower's memory, and equal
  model::LogIndex next;           // the next entry to send
  model::LogIndex sent;           // the last entry that this leader has ever sent
  base::Instant sent_at;          // when entries were last sent ahead
  InFlight in_flight;

  // Probes from `from`, but never at or below `match`.
  void begin_probe(model::LogIndex from, base::Instant now) {
    flow = Flow::probe;
    probe_sent = false;
    wait_timeout = {};
    next = std::max(from, match.next());
    in_flight.clear();
    moved_at = now;
  }

  // Sends nothing more until a probe is answered, or a heartbeat after `round` makes it overdue.
  void pause_probe(std::uint64_t round) {
    flow = Flow::probe;
    probe_sent = true;
    asked_round = round;
  }

  void begin_replicate(base::Instant now, const Settings& settings) {
    flow = Flow::replicate;
    probe_sent = false;
    next = received.next();
    restart_timeout(now, settings);
  }

  void begin_snapshot() {
    flow = Flow::snapshot;
    in_flight.clear();
  }

  void restart_timeout(base::Instant now, const Settings& settings) {
    moved_at = now;
    wait_timeout = initial_probe_timeout(settings);
  }

  // Records a message whose entries end with `last`. A probe does not occupy the window.
  void on_sent(model::LogIndex last, std::uint32_t bytes, base::Instant now,
               const Settings& settings) {
    sent = std::max(sent, last);
    if (flow == Flow::probe) {
      probe_last = last;
      return;
    }
    if (in_flight.empty()) {
      restart_timeout(now, settings);
    }
    next = last.next();
    in_flight.add(last, bytes);
    sent_at = now;
  }

  // The payload bytes of `message` that have been sent before. Call it before on_sent().
  [[nodiscard]] std::uint64_t resent_bytes(const Message& message) const {
    std::uint64_t bytes = 0;
    for (const EntryMeta& entry : message.entries) {
      bytes += entry.index <= sent ? entry.payload_bytes : 0;
    }
    return bytes;
  }

  // An acknowledgement that was overtaken takes nothing back.
  void on_acknowledged(model::LogIndex durable, model::LogIndex in_memory, base::Instant now,
                       const Settings& settings) {
    if (durable > match || in_memory > received) {
      restart_timeout(now, settings);
    }
    match = std::max(match, durable);
    received = std::max({received, in_memory, match});
    in_flight.acknowledge(match);
  }

  // A rejection that was overtaken describes a log that has been repaired since. Acting on it would
  // send everything from there again, once for each such rejection.
  [[nodiscard]] bool is_stale_rejection(model::LogIndex rejected) const {
    return flow == Flow::probe ? rejected != next.prev() : rejected <= received;
  }

  // Something that was sent is neither acknowledged nor rejected.
  [[nodiscard]] bool awaits_answer() const {
    return flow == Flow::probe ? probe_sent : flow == Flow::replicate && received < next.prev();
  }

  // The follower is alive, because it answered a heartbeat that left later, but makes no progress.
  [[nodiscard]] bool has_timed_out(std::uint64_t answered_round, base::Instant now) const {
    return answered_round > asked_round && now - moved_at > wait_timeout;
  }

  [[nodiscard]] bool is_overdue(std::uint64_t answered_round, base::Instant now) const {
    return awaits_answer() && has_timed_out(answered_round, now);
  }

  // The follower is being asked whether it has everything before `next`. Backs off the time-out.
  void on_asked(std::uint64_t round, base::Instant now, const Settings& settings) {
    asked_round = round;
    moved_at = now;
    wait_timeout = next_probe_timeout(wait_timeout, settings);
    probe_last = next.prev();
  }
};

}  // namespace ostraka::protocol
