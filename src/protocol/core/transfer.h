// A transfer of leadership, as the leader sees it that gives way: asked for, under way, over. And
// the two rules that keep it safe for the lease, the leader's and the target's. Part of engines;
// when the target has everything, and how it takes over, is theirs.
//
// A value; no threads. At most one is under way; whoever asked for it is answered once.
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
  // What the engine knows when it is asked.
  struct Situation {
    bool leads = false;
    model::NodeId leader;  // none: not known
    model::Term term;
    bool is_voter = false;     // the target, in the newest configuration
    bool is_changing = false;  // the members: a campaign now could make rival configurations
    base::Instant deadline;    // the target leads by then, or the transfer has failed
  };

  Transfer() = default;
  // `trace_kind`: of the engine's records about it; 0: it writes none.
  Transfer(model::NodeId self, std::uint16_t trace_kind) : self_(self), trace_kind_(trace_kind) {}

  // True when it begins: then nothing is proposed, and everybody gets the whole log. Else the
  // request has been answered.
  bool begin(const TransferLeadership& request, const Situation& now, Effects& out);
  // The target has the whole log and is told to take over. `round`: the newest heartbeat round;
  // what was promised to this leader in it or before is released.
  void tell(std::uint64_t round, Effects& out);
  // A leader is known: if it is one of another term the transfer is over, one way or the other.
  void settle(model::NodeId leader, model::Term term, Effects& out);
  void expire(base::Instant now, model::NodeId leader, Effects& out);

  [[nodiscard]] bool is_under_way() const { return under_way_.has_value(); }
  [[nodiscard]] bool is_timeout_now_sent() const { return under_way_ && under_way_->told; }
  // None, 0 and never when nothing is under way.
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
    model::Term term;  // of the leader that gives way
    bool told = false;
    std::uint64_t round = 0;
  };

  void fail(RequestId id, base::ErrorCode code, model::NodeId leader, Effects& out) const;
  void trace(model::NodeId to, TransferPhase phase, Effects& out) const;

  model::NodeId self_;
  std::uint16_t trace_kind_ = 0;
  std::optional<UnderWay> under_way_;
};

// For a leader that tells another to campaign: the promises that it holds, and those of its rounds
// so far that are still on their way, no longer count. The engine then computes its lease anew.
template <typename Leading, typename Peer>
void release_promises(Leading& leading, std::vector<Peer>& peers) {
  leading.lease_floor = leading.round;
  for (Peer& peer : peers) {
    peer.lease_stamp = {};
  }
}

// What an engine knows of itself when it is told to campaign.
struct TransferTarget {
  bool leads = false;
  model::NodeId leader;  // none: not known
  bool is_voter = false;
  bool is_installing = false;  // a snapshot
  bool is_changing = false;    // the members: a campaign now could make rival configurations
};

// Whether it campaigns at once. `told.context`: the round up to which promises are released.
[[nodiscard]] bool may_take_over(const TransferTarget& self, const Message& told,
                                 const LeasePromise& promise, base::Instant now);

}  // namespace ostraka::protocol
