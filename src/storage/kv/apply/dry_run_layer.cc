#include "storage/kv/apply/dry_run_layer.h"

#include "codec/command/result_value.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ostraka::kv {

DryRunLayer::DryRunLayer(ShardState& state, TxnParticipant& steps, const Sessions& sessions,
                         const std::uint64_t& loads, base::WallTime log_time)
    : state_(state),
      participant_(steps),
      sessions_(sessions),
      loads_now_(loads),
      loads_(loads),
      applied_(state.meta.applied.index),
      index_(state.meta.applied.index),
      log_time_(std::max(state.meta.applied.log_time, log_time)) {}

std::optional<model::Serial> DryRunLayer::begin_entry(model::SessionId session, model::Serial first,
                                                      std::uint32_t count) {
  index_ = index_.next();
  begins_entry_ = true;
  auto tried = tried_.find(session);
  if (tried == tried_.end()) {
    const auto last = sessions_.last_serial(session, log_time_);
    if (!last.has_value()) {
      return std::nullopt;
    }
    tried = tried_.emplace(session, *last).first;
  }
  const model::Serial last = tried->second;
  if (first > last.next()) {
    return std::nullopt;
  }
  tried->second = std::max(last, first + count - 1);
  return last;
}

base::Status DryRunLayer::execute(base::ByteView command, std::string& results) {
  LongWork& work = state_.work;
  is_paused_ = false;
  if (work.has_entry() || (is_inside_command_ && !work.is_owned_by(this))) {
    return base::fail(base::ErrorCode::stale_epoch, "the shard's state has moved on");
  }
  if (!is_inside_command_ && work.is_blocking()) {
    is_paused_ = true;
    return LongWork::later();
  }
  base::Status status = work.run(this, command, results, [this](auto kept, std::string& out) {
    is_inside_command_ = true;
    if (!overlay_.has_value()) {
      overlay_.emplace(state_);
      refusals_ = state_.locks.refusals;
    }
    if (std::exchange(begins_entry_, false)) {
      const Overlay::Scope turn(*overlay_, log_time_);
      state_.begin_entry();
    }
    return execute_in(*overlay_, refusals_, kept, out);
  });
  is_paused_ = !is_inside_command_ || work.is_owned_by(this);
  is_inside_command_ = work.is_owned_by(this);
  return status;
}

void DryRunLayer::stop_command() {
  if (std::exchange(is_inside_command_, false) && state_.work.is_owned_by(this)) {
    state_.work.stop();
  }
}

void DryRunLayer::rewind() {
  stop_command();
  is_paused_ = false;
  begins_entry_ = false;
  index_ = applied_;
  tried_.clear();
  overlay_.reset();
}

void DryRunLayer::try_on_applied_state(base::ByteView command) {
  if (state_.work.is_open()) {
    return;
  }
  const LongWork::Trial trial(state_.work);
  Overlay discarded(state_);
  LockConflicts refusals;
  std::string results;
  std::ignore = execute_in(discarded, refusals, command, results);  // execute() reports errors
}

base::Status DryRunLayer::execute_in(Overlay& overlay, LockConflicts& refusals,
                                     base::ByteView command, std::string& results) {
  OSTRAKA_TRY(state_.buffer.check_epoch());
  if (loads_now_ != loads_ || state_.meta.applied.index != applied_) {
    return base::fail(base::ErrorCode::stale_epoch, "the shard's state has moved on");
  }
  OSTRAKA_ASSIGN(const bool understood, decode_command(command, decoded_));
  if (!understood || codec::changes_locks(command)) {  // locks have no overlay
    return base::fail(base::ErrorCode::malformed, "command");
  }
  codec::ResultWriter out(results);
  if (flushes_shard()) {
    out.failure(codec::Failure::wrong_shard);
    return {};
  }
  const Overlay::Scope turn(overlay, log_time_);
  std::swap(state_.locks.refusals, refusals);
  base::Status status =
      participant_.execute(decoded_, index_ + state_.meta.merge.version_offset, out);
  std::swap(state_.locks.refusals, refusals);
  return status;
}

// In a shard with bounds, a flush discards buffered writes at once, which a dry run could not undo.
// No script needs it here: such a keyspace is flushed by a cross-shard transaction.
bool DryRunLayer::flushes_shard() const {
  return state_.meta.extent.bounds().has_value() &&
         std::ranges::find(decoded_, codec::OpCode::flush_keyspace, &codec::Operation::code) !=
             decoded_.end();
}

}  // namespace ostraka::kv
