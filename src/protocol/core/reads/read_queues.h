// Queues of pending linearizable reads. At the leader they wait for a quorum to confirm a heartbeat
// round (Raft thesis 6.4), at a follower for the leader's reply. The caller tracks leadership and
// confirmed rounds, and delivers the answers.
//
// Value types without I/O or threads. The queues are bounded and never shrink, so the steady state
// allocates nothing. The caller must answer every read that it takes out, or the read is lost.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/event.h"
#include "protocol/core/message.h"
#include "protocol/core/protocol.h"
#include "protocol/core/ring.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace ostraka::protocol {

// Per queue. Further reads fail with busy.
inline constexpr std::size_t kPendingReadsMax = 4096;

struct PendingRead {
  RequestId id{};
  model::NodeId origin{};     // the follower that forwarded the read; none for a local read
  std::uint64_t context = 0;  // the follower's number for the read
  model::LogIndex index{};    // commit index when its round began
  std::uint64_t round = 0;    // 0: waits for the next round
  base::Instant deadline{};
};

// The deadline of a read that starts now.
[[nodiscard]] base::Instant read_deadline(base::Instant now, const Settings& settings);
[[nodiscard]] PendingRead read_asked_by(const Message& request, base::Instant deadline);

// The leader's queue, in request order. Rounds increase, and reads without a round come last.
class PendingReads {
 public:
  [[nodiscard]] bool empty() const { return reads_.empty(); }
  [[nodiscard]] std::size_t size() const { return reads_.size(); }
  // The oldest read's deadline; Instant::never() if the queue is empty.
  [[nodiscard]] base::Instant deadline() const;
  // False if the queue is full.
  [[nodiscard]] bool add(const PendingRead& read);
  // Takes the oldest read if the lease or a confirmed round covers it.
  std::optional<PendingRead> take_ready(bool leased, std::uint64_t confirmed);
  std::optional<PendingRead> take_expired(base::Instant now);
  std::optional<PendingRead> take();
  // True if a read waits and no round is in progress. Later reads wait for the next round.
  [[nodiscard]] bool wants_round() const;
  void begin_round(std::uint64_t round, model::LogIndex commit);

 private:
  Ring<PendingRead> reads_;
};

// The follower's queue. All its reads were sent to the current leader and fail when the leader
// changes. Replies may arrive in any order.
class ForwardedReads {
 public:
  // Start at a random number, so that a late reply from before a restart matches no read.
  void start_numbers_at(std::uint64_t context) { context_ = context; }
  // The oldest read's deadline; Instant::never() if the queue is empty.
  [[nodiscard]] base::Instant deadline() const;
  // Returns the number to send to the leader; empty if the queue is full.
  [[nodiscard]] std::optional<std::uint64_t> add(RequestId id, base::Instant deadline);
  // Takes the read that a reply is for; empty if that read is not pending.
  std::optional<RequestId> take_answered(std::uint64_t context);
  std::optional<RequestId> take_expired(base::Instant now);
  std::optional<RequestId> take();

 private:
  struct Forwarded {
    RequestId id;
    std::uint64_t context = 0;
    base::Instant deadline;
    bool done = false;
  };

  void drop_done();

  Ring<Forwarded> reads_;  // contexts are consecutive; the oldest is never done
  std::uint64_t context_ = 0;
};

}  // namespace ostraka::protocol
