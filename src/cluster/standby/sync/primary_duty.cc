// The mode becomes `on` when, in this order, every member has acknowledged it and the standby has
// confirmed all earlier writes. Only then is the lock armed. The lock is closed again before the
// mode ends, so it is never armed while a node may acknowledge a write that the standby lacks.
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/sync/catch_up.h"
#include "cluster/standby/sync/mode_duty.h"
#include "codec/command/result_value.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

class PrimaryDuty final : public ModeDuty {
 public:
  PrimaryDuty(const SyncHost& host, cluster::DirectoryAccess& directory, const Pairing& pairing)
      : host_(host), directory_(directory), client_(host.cluster.executor, host.cluster.router) {
    if (!pairing.lock.urls.empty()) {
      lock_.emplace(host.ports, host.options, pairing);
    }
  }

  void step(const Pairing& pairing, OnDone done) override {
    pairing_ = pairing;
    done_ = std::move(done);
    if (!lock_.has_value()) {
      advance_mode();
      return;
    }
    lock_->read(std::nullopt, [this](const base::Result<LockView>& view) {
      view.has_value() ? advance_lock(*view) : finish(std::unexpected(view.error()));
    });
  }

  void describe(SyncStatus& status) const override {
    status.is_failover_automatic = has_phase(LockPhase::armed);
    if (pairing_.sync == SyncMode::starting) {
      status.awaited = awaited_;
    }
  }

 private:
  [[nodiscard]] bool has_phase(LockPhase phase) const {
    return state_ == LockState::of(pairing_, phase);
  }

  void advance_lock(const LockView& view) {
    state_ = view.state;
    if (state_.has_value() && state_->supersedes(pairing_.pair.term)) {
      finish(base::fail(base::ErrorCode::identity_mismatch, "the standby has taken over"));
      return;
    }
    // The standby may have taken a lock whose keys are lost, so they are not written again.
    if (pairing_.sync == SyncMode::on && !has_phase(LockPhase::ready) &&
        !has_phase(LockPhase::armed)) {
      finish(base::fail(base::ErrorCode::not_found,
                        "the lock has lost its state: check that the standby was not promoted, "
                        "then turn the mode off and on"));
      return;
    }
    const LockState wanted =
        LockState::of(pairing_, pairing_.sync == SyncMode::starting ? LockPhase::starting
                                : pairing_.sync == SyncMode::on     ? LockPhase::armed
                                                                    : LockPhase::closed);
    if (state_ >= wanted) {
      advance_mode();
      return;
    }
    lock_->advance(view, wanted, [this, wanted](const base::Result<bool>& written) {
      if (written.value_or(false)) {
        state_ = wanted;
        advance_mode();
      } else {
        finish(without_value(written));
      }
    });
  }

  void advance_mode() {
    if (pairing_.sync == SyncMode::starting) {
      read_acknowledgements();
    } else if (pairing_.sync == SyncMode::stopping) {
      change([](Pairing& pairing) {
        pairing.next_lock.has_value() ? start_sync(pairing, *pairing.next_lock) : end_sync(pairing);
      });
    } else {
      finish({});
    }
  }

  void read_acknowledgements() {
    std::vector<model::Member> members = host_.members();
    codec::CommandBuilder command;
    for (const model::Member& member : members) {
      command.add({.code = codec::OpCode::get,
                   .keyspace = model::kStandbyKeyspace,
                   .key = acknowledgement_key(member.id)});
    }
    client_.ask(std::move(command), host_.cluster.executor.now() + kModeRequestTimeout,
                [this, members = std::move(members)](const base::Result<std::string>& results) {
                  results.has_value() ? on_acknowledgements(members, *results)
                                      : finish(std::unexpected(results.error()));
                });
  }

  void on_acknowledgements(const std::vector<model::Member>& members, base::ByteView results) {
    const std::string expected = acknowledgement_of(pairing_, members);
    awaited_.clear();
    codec::ResultReader reader(results);
    for (const model::Member& member : members) {
      codec::ResultValue value;
      if (!reader.take(value) || value.kind != codec::ValueKind::bytes || value.bytes != expected) {
        awaited_.push_back(member.name);
      }
    }
    if (awaited_.empty() && catch_up_ == nullptr) {
      catch_up_ = std::make_unique<CatchUp>(host_.cluster, directory_);
    }
    if ((awaited_.empty() && !catch_up_->is_done()) ||
        (lock_.has_value() && !has_phase(LockPhase::ready))) {
      awaited_.emplace_back("the standby");
    }
    if (awaited_.empty()) {
      change([](Pairing& pairing) { pairing.sync = SyncMode::on; });
    } else {
      finish({});
    }
  }

  void change(void (*edit)(Pairing&)) {
    edit_primary_pairing(
        directory_, alive_,
        [this, edit](Pairing& pairing) {
          if (is_same_epoch(pairing, pairing_) && pairing.sync == pairing_.sync) {
            edit(pairing);
          }
        },
        [this](const base::Status& changed) {
          const bool has_raced =
              !changed.has_value() && changed.error().code == base::ErrorCode::stale_epoch;
          finish(has_raced ? base::Status() : changed);
        });
  }

  void finish(base::Status status) { std::exchange(done_, nullptr)(std::move(status)); }

  const SyncHost& host_;
  cluster::DirectoryAccess& directory_;
  router::CallbackClient client_;
  std::optional<LockStore> lock_;
  Pairing pairing_;
  OnDone done_;
  std::optional<LockState> state_;
  std::vector<std::string> awaited_;
  std::unique_ptr<CatchUp> catch_up_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

std::unique_ptr<ModeDuty> make_primary_duty(const SyncHost& host,
                                            cluster::DirectoryAccess& directory,
                                            const Pairing& pairing) {
  return std::make_unique<PrimaryDuty>(host, directory, pairing);
}

base::Status check_is_paired_primary(model::ClusterRole role, const Pairing& pairing) {
  if (role != model::ClusterRole::primary) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "this cluster is not the primary: change the mode on the primary");
  }
  if (pairing.pair.id == 0 || pairing.retention_ms == 0) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "this cluster has no standby: run 'ostraka standby follow' on another "
                      "cluster first");
  }
  return {};
}

void edit_primary_pairing(cluster::DirectoryAccess& directory, std::weak_ptr<bool> alive,
                          std::function<void(Pairing&)> edit, ModeDuty::OnDone done) {
  directory.read([&directory, alive = std::move(alive), edit = std::move(edit),
                  done =
                      std::move(done)](const base::Result<cluster::ReadDirectory>& read) mutable {
    if (alive.expired()) {
      return;
    }
    const auto edited = [&]() -> base::Result<model::StandbyRecord> {
      OSTRAKA_TRY(read);
      model::StandbyRecord record = read->directory.standby;
      OSTRAKA_ASSIGN(Pairing pairing, decode_pairing(record.pairing));
      OSTRAKA_TRY(check_is_paired_primary(record.role, pairing));
      edit(pairing);
      record.pairing = encode(pairing);
      return record;
    }();
    if (!edited.has_value() || *edited == read->directory.standby) {
      done(without_value(edited));
      return;
    }
    cluster::DirectoryChange change;
    change.put(*edited);
    directory.change(*read, change, [alive, done = std::move(done)](base::Status status) mutable {
      if (!alive.expired()) {
        done(std::move(status));
      }
    });
  });
}

}  // namespace ostraka::standby
