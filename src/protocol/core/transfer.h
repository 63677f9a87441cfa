// Leadership transfer: the outgoing leader's state, and the rules that keep the lease safe. Each
// engine decides when the target has caught up and how it takes over.
//
// Invariant: the old leader and the target never hold a lease at the same time. The leader gives up
// its lease before it tells the target to campaign, and names its newest heartbeat round. Voters
// release only promises of that round or earlier, so a late message of an aborted transfer cannot
// break a renewed lease. If the target does not lead by the deadline, the transfer fails.
//
// A value type; no threads. At most one transfer is in progress; its request is answered once.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/effects.h"
#include "protocol/core/election.h"
#include "protocol/core/event.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::protocol {

// TraceRecord::b of a record about a transfer; its `a` is the target.
enum class TransferPhase : std::uint8_t { started = 1, told, aborted, done };
[[nodiscard]] std::string describe_transfer(const TraceRecord& record);

class Transfer {
 public:
  // The engine's state at the time of the request.
  struct Situation {
    bool leads = false;
    model::NodeId leader;  // none if unknown
    model::Term term;
    bool is_voter = false;     // the target is a voter in the newest configuration
    bool is_changing = false;  // membership change pending: a campaign could create rivals
    base::Instant deadline;    // the transfer fails unless the target leads by then
  };

  Transfer() = default;
  // `trace_kind` is the engine's trace record kind for transfers; 0 = no records.
  Transfer(model::NodeId self, std::uint16_t trace_kind) : self_(self), trace_kind_(trace_kind) {}

  // True if the transfer starts: the leader then stops proposing and sends every peer the whole
  // log. Otherwise the request has been answered.
  bool begin(const TransferLeadership& request, const Situation& now, Effects& out);
  // Records that the target has the whole log and is told to take over. Promises to this leader up
  // to `round`, the newest heartbeat round, are released.
  void note_timeout_now_sent(std::uint64_t round, Effects& out);
  // Call it when a leader is known. A leader of another term ends the transfer, with success or
  // failure.
  void note_leader(model::NodeId leader, model::Term term, Effects& out);
  void expire(base::Instant now, model::NodeId leader, Effects& out);

  [[nodiscard]] bool is_under_way() const { return under_way_.has_value(); }
  [[nodiscard]] bool is_timeout_now_sent() const { return under_way_ && under_way_->told; }
  // None, 0 and never if no transfer is in progress.
  [[nodiscard]] model::NodeId to() const { return under_way_ ? under_way_->to : model::NodeId{}; }
  [[nodiscard]] std::uint64_t round() const { return under_way_ ? under_way_->round : 0; }
  [[nodiscard]] base::Instant deadline() const {
    return under_way_ ? under_way_->deadline : base::Instant::never();
  }

 private:
  struct UnderWay {
    RequestId id;
    model::NodeId to;
    base::Instant deadline;
    model::Term term;  // of the outgoing leader
    bool told = false;
    std::uint64_t round = 0;
  };

  void fail(RequestId id, base::ErrorCode code, model::NodeId leader, Effects& out) const;
  void trace(model::NodeId to, TransferPhase phase, Effects& out) const;

  model::NodeId self_;
  std::uint16_t trace_kind_ = 0;
  std::optional<UnderWay> under_way_;
};

// For a leader that tells a target to campaign: discards the promises that it holds, and those of
// earlier rounds that are still in transit. The engine then recomputes its lease.
template <typename Leading, typename Peer>
void release_promises(Leading& leading, std::vector<Peer>& peers) {
  leading.lease_floor = leading.round;
  for (Peer& peer : peers) {
    peer.lease_stamp = {};
  }
}

// The target's state when it is told to campaign.
struct TransferTarget {
  bool leads = false;
  model::NodeId leader;  // none if unknown
  bool is_voter = false;
  bool is_installing = false;  // installing a snapshot
  bool is_changing = false;    // membership change pending: a campaign could create rivals
};

// True if the target campaigns at once. Promises up to round `told.context` are released.
[[nodiscard]] bool may_take_over(const TransferTarget& self, const Message& told,
                                 const LeasePromise& promise, base::Instant now);

}  // namespace ostraka::protocol
