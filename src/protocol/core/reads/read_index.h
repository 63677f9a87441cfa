// The read-index protocol (Raft thesis 6.4), shared by Raft, Multi-Paxos and Zab.
//
// Invariant: a read gets an index that is at least the commit index at the time of its request.
// With a lease, the leader answers at once. Otherwise it notes its commit index, starts a heartbeat
// round, and answers when a quorum has confirmed that round. One round is under way at a time, and
// serves all reads that arrived before it began. A follower forwards its reads to the leader.
//
// Failures: busy when a queue is full; no_quorum when the leader's round times out; no_leader when
// leadership changes, or a forwarded read is refused or times out.
//
// No I/O; no threads. The steady state allocates nothing.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/event.h"
#include "protocol/core/message.h"
#include "protocol/core/reads/read_queues.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::protocol {

// The parts of the protocol that differ between engines. Called only during a step.
class ReadIndexHost {
 public:
  ReadIndexHost() = default;
  ReadIndexHost(const ReadIndexHost&) = delete;
  ReadIndexHost& operator=(const ReadIndexHost&) = delete;
  virtual ~ReadIndexHost() = default;

  [[nodiscard]] virtual model::LogIndex commit_index() const = 0;
  // False for a new leader, whose commit index may still be below that of its predecessor.
  [[nodiscard]] virtual bool knows_commit_index() const = 0;
  [[nodiscard]] virtual bool has_read_lease() const = 0;
  // The newest heartbeat round that a quorum has answered.
  [[nodiscard]] virtual std::uint64_t confirmed_round() const = 0;
  // Sends heartbeats and returns their round.
  [[nodiscard]] virtual std::uint64_t start_read_round() = 0;
  // How much of the leader's log is durable on `node`; none for a non-member.
  [[nodiscard]] virtual model::LogIndex match_of(model::NodeId node) const = 0;
  virtual Message& compose_read_request(model::NodeId to) = 0;
  virtual Message& compose_read_reply(model::NodeId to) = 0;
  virtual void complete_read(RequestId id, model::LogIndex index) = 0;
  virtual void fail(RequestId id, base::ErrorCode code) = 0;
  // Asks for a call of ReadIndex::expire() at `deadline` or earlier.
  virtual void arm_deadline(base::Instant deadline) = 0;
};

class ReadIndex {
 public:
  explicit ReadIndex(ReadIndexHost& host) : host_(host) {}

  // The leader's side. add() takes a local read or a follower's.
  void add(const PendingRead& read);
  // Refuses a read that only a leader could answer.
  void refuse(const PendingRead& read, base::ErrorCode code);
  // Call it when a round is confirmed, or the commit index or the lease has changed.
  void advance() {
    if (!pending_.empty() && host_.knows_commit_index()) {
      answer_confirmed();
    }
  }
  // Call it when leadership ends.
  void fail_pending();
  [[nodiscard]] std::size_t pending_count() const { return pending_.size(); }

  // The follower's side. A random `context` keeps replies from before a restart from matching.
  void start_numbers_at(std::uint64_t context) { forwarded_.start_numbers_at(context); }
  // `leader` may be none, which fails the read.
  void forward(RequestId id, model::NodeId leader, base::Instant deadline);
  // Requires that `reply` is from the current leader. True if it has completed a read.
  [[nodiscard]] bool on_reply(const Message& reply);
  // Call it when the leader changes.
  void fail_forwarded();

  // Fails the reads of both sides whose deadline has passed.
  void expire(base::Instant now);
  // Arms the deadline timer for the reads that still wait.
  void arm_deadlines();

 private:
  void answer_confirmed();
  void answer(const PendingRead& read, model::LogIndex index);

  ReadIndexHost& host_;
  PendingReads pending_;
  ForwardedReads forwarded_;
};

}  // namespace ostraka::protocol
