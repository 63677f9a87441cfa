#include "cluster/standby/sync/mode_controller.h"

#include "base/assert.h"
#include "cluster/standby/sync/mode_record.h"
#include "codec/command/result_value.h"

#include <utility>

namespace ostraka::standby {

ModeController::ModeController(const SyncHost& host, cluster::DirectoryAccess& directory,
                               const Pairing& pairing)
    : host_(host), directory_(directory), pairing_(pairing) {
  if (!pairing.lock.urls.empty()) {
    lock_.emplace(host.ports, host.options, pairing);
  }
}

port::Task<base::Status> ModeController::step(Pairing pairing) {
  OSTRAKA_ASSERT(is_same_epoch(pairing, pairing_), "the standby catches up anew in each epoch");
  pairing_ = std::move(pairing);
  if (lock_.has_value()) {
    OSTRAKA_CO_ASSIGN(const bool has_advanced, co_await advance_lock());
    if (!has_advanced) {
      co_return {};
    }
  }

  if (pairing_.sync == SyncMode::starting) {
    OSTRAKA_CO_ASSIGN(awaited_, co_await find_awaited_members());
    if ((awaited_.empty() && !catch_up_.poll()) ||
        (lock_.has_value() && !has_phase(LockPhase::ready))) {
      awaited_.emplace_back("the standby");
    }
    if (awaited_.empty()) {
      co_return co_await change([](Pairing& stored) { stored.sync = SyncMode::on; });
    }
  } else if (pairing_.sync == SyncMode::stopping) {
    OSTRAKA_ASSERT(!has_phase(LockPhase::armed), "the lock is closed before the mode ends");
    co_return co_await change([](Pairing& stored) {
      stored.next_lock.has_value() ? start_sync(stored, *stored.next_lock) : end_sync(stored);
    });
  }
  co_return {};
}

void ModeController::describe(SyncStatus& status) const {
  status.is_failover_automatic = has_phase(LockPhase::armed);
  if (pairing_.sync == SyncMode::starting) {
    status.awaited = awaited_;
  }
}

port::Task<base::Result<bool>> ModeController::advance_lock() {
  OSTRAKA_CO_ASSIGN(const LockView view, co_await lock_->read(std::nullopt));
  state_ = view.state;
  if (state_.has_value() && state_->supersedes(pairing_.pair.term)) {
    co_return base::fail(base::ErrorCode::identity_mismatch, "the standby has taken over");
  }
  // The standby may have taken a lock whose keys are lost, so they are not written again.
  if (pairing_.sync == SyncMode::on && !has_phase(LockPhase::ready) &&
      !has_phase(LockPhase::armed)) {
    co_return base::fail(base::ErrorCode::not_found,
                         "the lock has lost its state: check that the standby was not promoted, "
                         "then turn the mode off and on");
  }
  const LockState wanted =
      LockState::of(pairing_, pairing_.sync == SyncMode::starting ? LockPhase::starting
                              : pairing_.sync == SyncMode::on     ? LockPhase::armed
                                                                  : LockPhase::closed);
  if (state_ >= wanted) {
    co_return true;
  }
  OSTRAKA_CO_ASSIGN(const bool is_written, co_await lock_->advance(view, wanted));
  if (is_written) {
    state_ = wanted;
  }
  co_return is_written;
}

port::Task<base::Result<std::vector<std::string>>> ModeController::find_awaited_members() {
  const std::vector<model::Member> members = host_.members();
  codec::CommandBuilder command;
  for (const model::Member& member : members) {
    command.add({.code = codec::OpCode::get,
                 .keyspace = model::kStandbyKeyspace,
                 .key = acknowledgement_key(member.id)});
  }
  const base::Instant deadline = host_.cluster.executor.now() + kModeRequestTimeout;
  OSTRAKA_CO_ASSIGN(const std::string results,
                    co_await host_.cluster.client().call(std::move(command), deadline));

  const std::string expected = acknowledgement_of(pairing_, members);
  std::vector<std::string> awaited;
  codec::ResultReader reader(results);
  for (const model::Member& member : members) {
    codec::ResultValue value;
    if (!reader.take(value) || value.kind != codec::ValueKind::bytes || value.bytes != expected) {
      awaited.push_back(member.name);
    }
  }
  co_return awaited;
}

port::Task<base::Status> ModeController::change(void (*edit)(Pairing&)) {
  const base::Status changed = co_await edit_primary_pairing(directory_, [&](Pairing& stored) {
    if (is_same_epoch(stored, pairing_) && stored.sync == pairing_.sync) {
      edit(stored);
    }
  });
  const bool has_raced =
      !changed.has_value() && changed.error().code == base::ErrorCode::stale_epoch;
  co_return has_raced ? base::Status() : changed;
}

}  // namespace ostraka::standby
