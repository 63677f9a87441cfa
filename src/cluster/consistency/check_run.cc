#include "cluster/consistency/check_run.h"

#include "base/assert.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kFirstCheckPoll = base::Duration::milliseconds(5);
constexpr base::Duration kLongestCheckPoll = base::Duration::milliseconds(500);
// Time for the leader to accept the entry, and for a replica to apply it or to answer again.
constexpr base::Duration kCheckTimeout = base::Duration::seconds(10);

}  // namespace

CheckRun::CheckRun(const Parts& parts, port::Closure on_done)
    : parts_(parts),
      on_done_(std::move(on_done)),
      phase_since_(parts.executor.now()),
      pause_(kFirstCheckPoll),
      timer_(parts.executor.make_timer([this] { tick(); })) {
  timer_->arm(phase_since_);
}

void CheckRun::tick() {
  OSTRAKA_ASSERT(!done(), "a finished check has no timer");
  timer_->arm(parts_.executor.now() + pause_);
  pause_ = std::min(pause_ * 2, kLongestCheckPoll);
  if (phase_ == Phase::proposing) {
    propose();
  } else if (!all_finished()) {
    for (std::size_t i = 0; i < replicas_.size(); ++i) {
      ask(i);
    }
  } else if (phase_ == Phase::collecting) {
    verdict_ = compare_checksums(members_, replicas_);
    enter(Phase::announcing);
  } else {
    enter(Phase::done);
  }
}

void CheckRun::propose() {
  replica::Replica* const replica = parts_.store.find(parts_.shard);
  const base::Status proposed =
      replica == nullptr ? base::fail(base::ErrorCode::not_found, "the replica has left this node")
                         : replica->request_checksums(parts_.check);
  if (proposed.has_value()) {
    members_ = replica->protocol().configuration();
    for (const model::Member& member : all_members(members_)) {
      const std::string name = parts_.admin.name_of(member.id);
      replicas_.push_back(
          {.node = member.id,
           .name = name.empty() ? "node " + std::to_string(member.id.value()) : name});
    }
    enter(Phase::collecting);
    return;
  }
  // A leader that was quiesced, or is under load, accepts the entry shortly afterwards.
  const base::ErrorCode code = proposed.error().code;
  const bool is_transient = code == base::ErrorCode::no_leader || code == base::ErrorCode::busy;
  if (!is_transient || parts_.executor.now() - phase_since_ >= kCheckTimeout) {
    verdict_.text = "the check could not start: " + proposed.error().to_string();
    enter(Phase::done);
  }
}

void CheckRun::enter(Phase phase) {
  phase_ = phase;
  phase_since_ = parts_.executor.now();
  pause_ = kFirstCheckPoll;
  if (phase == Phase::done) {
    timer_->disarm();
    on_done_();
    return;
  }
  exchanges_.assign(replicas_.size(), Exchange{.heard = phase_since_});
  for (std::size_t i = 0; phase == Phase::announcing && i < replicas_.size(); ++i) {
    // An incomplete check is no reason to clear an earlier mismatch.
    exchanges_[i].finished = verdict_.outcome == CheckOutcome::incomplete ||
                             verdict_.replicas[i] == ReplicaVerdict::unchecked;
  }
  timer_->arm(phase == Phase::collecting ? phase_since_ + pause_ : phase_since_);
}

bool CheckRun::all_finished() const { return std::ranges::all_of(exchanges_, &Exchange::finished); }

std::string CheckRun::request_for(std::size_t replica) const {
  nlohmann::ordered_json request{{"shard", parts_.shard.value()}, {"check", parts_.check}};
  if (phase_ == Phase::collecting) {
    request["requested"] = parts_.requested;
  } else {
    request["verdict"] = verdict_name(verdict_.replicas[replica]);
    request["index"] = verdict_.index.value();
    request["text"] = verdict_.text;
  }
  return to_text(request);
}

void CheckRun::ask(std::size_t replica) {
  Exchange& exchange = exchanges_[replica];
  if (exchange.finished || std::exchange(exchange.in_flight, true)) {
    return;
  }
  parts_.admin.request_check(replicas_[replica].node, AdminOp::checksum, request_for(replica),
                             [this, replica, alive = std::weak_ptr<bool>(alive_)](
                                 const base::Result<std::string>& answer) {
                               if (!alive.expired()) {
                                 on_answer(replica, answer);
                               }
                             });
}

void CheckRun::on_answer(std::size_t replica, const base::Result<std::string>& answer) {
  Exchange& exchange = exchanges_[replica];
  OSTRAKA_ASSERT(exchange.in_flight && !exchange.finished, "a phase outlasts its requests");
  exchange.in_flight = false;
  const base::Instant now = parts_.executor.now();
  base::Status status = answer.has_value() ? base::Status() : std::unexpected(answer.error());
  if (status.has_value() && phase_ == Phase::collecting) {
    status = take_checksum(replica, *answer);
  }
  if (status.has_value()) {
    exchange.heard = now;
    exchange.finished = phase_ == Phase::announcing || replicas_[replica].checksum.has_value();
  } else {
    // A lagging replica may still apply the entry, and a verdict is worth resending. Waiting for a
    // node that is down would add the full timeout to the check of every shard.
    const base::Error& error = status.error();
    const bool may_pass = phase_ == Phase::announcing || error.code == base::ErrorCode::not_found;
    exchange.finished = !may_pass || now - exchange.heard >= kCheckTimeout;
    replicas_[replica].problem =
        error.code == base::ErrorCode::not_found ? error.context : error.to_string();
  }
  if (all_finished()) {
    timer_->arm(now);
  }
}

base::Status CheckRun::take_checksum(std::size_t replica, const std::string& answer) {
  OSTRAKA_ASSIGN(replicas_[replica].checksum, decode_checksum(answer));
  return {};
}

}  // namespace ostraka::cluster
