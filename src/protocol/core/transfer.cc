#include "protocol/core/transfer.h"

#include "base/assert.h"

#include <array>
#include <string_view>
#include <utility>

namespace ostraka::protocol {

std::string describe_transfer(const TraceRecord& record) {
  constexpr std::array<std::string_view, 5> kPhases = {"?", "started", "told to take over",
                                                       "aborted", "done"};
  return "transfer to " + std::to_string(record.a) + ": " +
         std::string(kPhases[record.b < kPhases.size() ? record.b : 0]);
}

bool Transfer::begin(const TransferLeadership& request, const Situation& now, Effects& out) {
  std::optional<base::ErrorCode> refused;
  if (!now.leads) {
    refused = now.leader.is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader;
  } else if (request.to == self_) {
    out.done.push_back({request.id});
    return false;
  } else if (!now.is_voter) {
    refused = base::ErrorCode::invalid_argument;
  } else if (under_way_) {
    refused = base::ErrorCode::busy;
  } else if (now.is_changing) {
    refused = base::ErrorCode::membership_pending;
  }
  if (refused) {
    fail(request.id, *refused, now.leader, out);
    return false;
  }
  under_way_ =
      UnderWay{.id = request.id, .to = request.to, .deadline = now.deadline, .term = now.term};
  trace(request.to, TransferPhase::started, out);
  return true;
}

void Transfer::note_timeout_now_sent(std::uint64_t round, Effects& out) {
  OSTRAKA_ASSERT(under_way_ && !under_way_->told, "the target is told once");
  under_way_->told = true;
  under_way_->round = round;
  trace(under_way_->to, TransferPhase::told, out);
}

void Transfer::note_leader(model::NodeId leader, model::Term term, Effects& out) {
  if (!under_way_ || leader.is_none() || term == under_way_->term) {
    return;
  }
  const UnderWay over = *std::exchange(under_way_, std::nullopt);
  if (leader == over.to) {
    out.done.push_back({over.id});
    trace(over.to, TransferPhase::done, out);
  } else {
    fail(over.id, base::ErrorCode::transfer_failed, leader, out);
  }
}

void Transfer::expire(base::Instant now, model::NodeId leader, Effects& out) {
  if (!under_way_ || now < under_way_->deadline) {
    return;
  }
  const UnderWay over = *std::exchange(under_way_, std::nullopt);
  fail(over.id, base::ErrorCode::transfer_failed, leader, out);
  trace(over.to, TransferPhase::aborted, out);
}

void Transfer::fail(RequestId id, base::ErrorCode code, model::NodeId leader, Effects& out) const {
  out.failed.push_back({id, code, leader == self_ ? model::NodeId{} : leader});
}

void Transfer::trace(model::NodeId to, TransferPhase phase, Effects& out) const {
  if (trace_kind_ != 0) {
    out.trace.push_back({trace_kind_, to.value(), static_cast<std::uint64_t>(phase), 0});
  }
}

bool may_take_over(const TransferTarget& self, const Message& told, const LeasePromise& promise,
                   base::Instant now) {
  // A promise made in a later round belongs to a leader that has aborted this transfer.
  const bool released = promise.is_released(told.term, told.context, now) || now >= promise.until;
  return released && told.from == self.leader && !self.leads && self.is_voter &&
         !self.is_installing && !self.is_changing;
}

}  // namespace ostraka::protocol
