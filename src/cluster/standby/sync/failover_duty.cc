// Automatic failover.
//
// Invariant: the standby takes the lock only if no node of the primary holds it, and only if the
// standby has every write that the primary has acknowledged. An armed lock proves that the standby
// has confirmed those writes. The progress record and the shards prove that it still has them.
//
// Failures:
// - The leader fails after it has taken the lock: its successor finds the lock taken, and promotes.
// - The lock's cluster was unavailable: all leases may have expired, so the standby leaves a
// healthy
//   primary one TTL to take the lock again.
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/progress_store.h"
#include "cluster/standby/shards/shard_round.h"
#include "cluster/standby/sync/mode_duty.h"
#include "codec/standby/steps.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

// How long the lock must stay free. A node whose lease has just expired acquires a new one sooner.
constexpr base::Duration kFailoverDelay = base::Duration::seconds(1);

std::unexpected<base::Error> no_failover(const std::string& reason) {
  return base::fail(base::ErrorCode::corruption, "no automatic failover, because " + reason);
}

base::Result<Progress> complete_progress_of(const base::Result<std::string>& results, PairId pair) {
  OSTRAKA_TRY(results);
  OSTRAKA_ASSIGN(Progress progress, progress_of_results(*results));
  if (progress.pair != pair || !progress.is_consistent || progress.is_damaged) {
    return no_failover("this standby has no consistent copy");
  }
  if (!progress.stop_reason.empty()) {
    return no_failover("following has stopped: " + progress.stop_reason);
  }
  return progress;
}

base::Result<ShardRound::Verdict> judge_lost_writes(model::KeyspaceId /*part*/,
                                                    base::ByteView results) {
  const std::optional<codec::StandbyFenceReport> report = codec::read_standby_fence_report(results);
  if (!report.has_value()) {
    return base::fail(base::ErrorCode::malformed, "the report of a standby fence");
  }
  if (report->has_lost_writes) {
    return no_failover("a shard of this standby has lost writes");
  }
  return ShardRound::Verdict{.upper = report->upper};
}

class FailoverDuty final : public ModeDuty {
 public:
  FailoverDuty(const SyncHost& host, router::ClusterRouter& router, const Pairing& pairing,
               const std::function<void(PairId)>& promote)
      : executor_(host.cluster.executor),
        log_(host.log),
        router_(router),
        promote_(promote),
        client_(executor_, router),
        pairing_(pairing),
        lock_(host.ports, host.options, pairing) {}

  void step(const Pairing& /*pairing*/, OnDone done) override {
    done_ = std::move(done);
    lock_.read(std::nullopt, [this](const base::Result<LockView>& view) {
      if (view.has_value()) {
        on_view(*view);
        return;
      }
      is_ready_ = false;
      not_before_ = executor_.now() + lock_.ttl();
      finish(std::unexpected(view.error()));
    });
  }

  void describe(SyncStatus& status) const override { status.is_failover_automatic = is_ready_; }

 private:
  void on_view(const LockView& view) {
    const auto has_phase = [&](LockPhase phase) {
      return view.state == LockState::of(pairing_, phase);
    };
    const bool is_free = has_phase(LockPhase::armed) && view.holders == 0;
    if (is_free && !was_free_) {
      not_before_ = std::max(not_before_, executor_.now() + kFailoverDelay);
    }
    was_free_ = is_free;
    is_ready_ = is_ready_ && has_phase(LockPhase::armed);
    if (has_phase(LockPhase::starting)) {
      lock_.advance(view, LockState::of(pairing_, LockPhase::ready),
                    [this](const base::Result<bool>& written) { finish(without_value(written)); });
    } else if (has_phase(LockPhase::armed)) {
      read_progress(view);
    } else {
      if (has_phase(LockPhase::taken) && view.holders == 0) {
        promote_(pairing_.pair);
      }
      finish({});
    }
  }

  void read_progress(const LockView& view) {
    client_.ask(progress_read_command(), executor_.now() + kModeRequestTimeout,
                [this, view](const base::Result<std::string>& results) {
                  const base::Result<Progress> progress =
                      complete_progress_of(results, pairing_.pair);
                  is_ready_ = progress.has_value();
                  if (is_ready_ && was_free_ && executor_.now() >= not_before_) {
                    check_shards(view, *progress);
                  } else {
                    finish(without_value(progress));
                  }
                });
  }

  // The follower notices an unsafe recovery only when it next writes to the shard.
  void check_shards(const LockView& view, const Progress& progress) {
    std::vector<model::KeyspaceId> parts;
    for (const PartMapping& part : progress.visible_parts()) {
      parts.push_back(part.local);
    }
    const auto report = [](model::KeyspaceId part, base::ByteView position) {
      return codec::SetStandbyFenceStep{.keyspace = address_of_part(part), .position = position}
          .encode();
    };
    round_ = std::make_unique<ShardRound>(
        executor_, router_, parts,
        ShardRound::Request{.encode = report, .judge = judge_lost_writes},
        [this, view](const base::Status& intact) {
          is_ready_ = intact.has_value();
          intact.has_value() ? take_lock(view) : finish(intact);
        });
  }

  void take_lock(const LockView& view) {
    lock_.take_if_free(view, [this](const base::Result<bool>& taken) {
      if (taken.value_or(false)) {
        log_.write(cluster::LogLevel::warning,
                   "the primary has lost the failover lock: this standby takes over");
        promote_(pairing_.pair);
      }
      finish(without_value(taken));
    });
  }

  void finish(base::Status status) { std::exchange(done_, nullptr)(std::move(status)); }

  port::Executor& executor_;
  cluster::Log& log_;
  router::ClusterRouter& router_;
  const std::function<void(PairId)>& promote_;
  router::CallbackClient client_;
  const Pairing pairing_;
  LockStore lock_;
  OnDone done_;
  std::unique_ptr<ShardRound> round_;
  bool is_ready_ = false;
  bool was_free_ = false;
  base::Instant not_before_;
};

}  // namespace

std::unique_ptr<ModeDuty> make_failover_duty(const SyncHost& host, router::ClusterRouter& router,
                                             const Pairing& pairing,
                                             const std::function<void(PairId)>& promote) {
  return std::make_unique<FailoverDuty>(host, router, pairing, promote);
}

}  // namespace ostraka::standby
