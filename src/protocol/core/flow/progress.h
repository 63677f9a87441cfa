// A leader's view of one follower's log, and the flow control for that follower. The counterpart of
// tracker.Progress in etcd's raft; all four engines use it.
//
// Slow is not lost. Entries travel on their own connection and heartbeats overtake them, so a
// heartbeat reply says nothing about entries in transit. Resending on a timer would queue a
// duplicate after the original, and the slower the link, the more of it duplicates would take. The
// leader therefore resends nothing until it has queried the follower. With the default settings:
// - Replicate. If entries are outstanding and neither `match` nor `received` has risen for 250 ms
//   (then 500, 800, 800, ...), a heartbeat reply triggers a query: an empty append (about 70 bytes)
//   on the entry stream (Message::after_entries). TCP preserves order, so an acknowledgement means
//   that everything arrived, and a rejection shows what did not. The transport does not report
//   dropped frames; the next message or query reveals the gap within a second.
// - Probe, after a rejection, a restart or PeerUnreachable. The leader sends one message with
//   entries and does not repeat it. It queries the preceding entry instead, first with the next
//   heartbeat, then after 50, 100, 200, 400 and 800 ms. Only an acknowledgement that covers the
//   probe or the query reopens the window; a heartbeat reply never does.
//
// A value type; no threads. The engine composes the messages and decides when to change the flow.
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
  probe,      // looking for the last matching entry: send one message, then wait
  replicate,  // pipelining within the window
  snapshot,   // the needed entries are compacted: waiting for SnapshotSent
};

struct Progress {
  Flow flow = Flow::probe;
  bool probe_sent = false;        // a probe is in flight: wait for its acknowledgement
  model::LogIndex probe_last;     // the last entry that the newest probe carried or queried
  std::uint64_t asked_round = 0;  // newest heartbeat round at the last probe or query
  base::Duration wait_timeout;    // query the follower after this long without progress
  base::Instant moved_at;         // last progress, empty window or query
  model::LogIndex match;          // durable on the follower, and equal to the leader's log
  model::LogIndex received;       // received by the follower and equal, but maybe not durable
  model::LogIndex next;           // the next entry to send
  model::LogIndex sent;           // the last entry that this leader has ever sent
  base::Instant sent_at;          // when entries were last pipelined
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

  // A reordered, older acknowledgement never moves the progress back.
  void on_acknowledged(model::LogIndex durable, model::LogIndex in_memory, base::Instant now,
                       const Settings& settings) {
    if (durable > match || in_memory > received) {
      restart_timeout(now, settings);
    }
    match = std::max(match, durable);
    received = std::max({received, in_memory, match});
    in_flight.acknowledge(match);
  }

  // A stale rejection describes a log that has been repaired since. Acting on it would resend
  // everything from there, once for each such rejection.
  [[nodiscard]] bool is_stale_rejection(model::LogIndex rejected) const {
    return flow == Flow::probe ? rejected != next.prev() : rejected <= received;
  }

  // Something that was sent is neither acknowledged nor rejected.
  [[nodiscard]] bool awaits_answer() const {
    return flow == Flow::probe ? probe_sent : flow == Flow::replicate && received < next.prev();
  }

  // The follower is alive, because it answered a later heartbeat, but makes no progress.
  [[nodiscard]] bool has_timed_out(std::uint64_t answered_round, base::Instant now) const {
    return answered_round > asked_round && now - moved_at > wait_timeout;
  }

  [[nodiscard]] bool is_overdue(std::uint64_t answered_round, base::Instant now) const {
    return awaits_answer() && has_timed_out(answered_round, now);
  }

  // Records a query for whether the follower has everything before `next`, and backs off.
  void on_asked(std::uint64_t round, base::Instant now, const Settings& settings) {
    asked_round = round;
    moved_at = now;
    wait_timeout = next_probe_timeout(wait_timeout, settings);
    probe_last = next.prev();
  }
};

}  // namespace ostraka::protocol
