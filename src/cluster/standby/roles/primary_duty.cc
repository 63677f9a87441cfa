// A primary opens the fences of all parts and sets their retention. After a switchover it hands its
// standby role to the old primary. Otherwise it only watches its standby, for the status.
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/duty.h"
#include "cluster/standby/roles/inventory.h"
#include "cluster/standby/roles/peer_call.h"

#include <algorithm>
#include <iterator>
#include <list>
#include <set>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kWatchInterval = base::Duration::seconds(1);
constexpr base::Duration kWatchLimit = base::Duration::seconds(2);

class PrimaryRoleDuty final : public Duty {
 public:
  PrimaryRoleDuty(Run& run, const model::Directory& directory)
      : run_(run),
        standby_(run.host, run.record.pairing.peer_addresses),
        inventory_call_(run.host, run.record.pairing.peer_addresses),
        watch_timer_(run.host.executor.make_timer([this] { watch(); })),
        recoveries_(directory.recoveries.size()) {
    if (run.record.is_paired() || run.record.state.is_opening) {
      open_new_parts(directory, /*are_all=*/true);
    }
    if (run.record.state.takeover.has_value()) {
      hand_over(*run.record.state.takeover);
    } else if (run.record.is_paired()) {
      watch();
    }
  }

  void on_cluster_changed() override {
    const model::Directory& directory = run_.host.router.map().directory();
    if (!run_.record.is_paired()) {
      return;
    }
    // The survivor of an unsafe recovery may lack the latest fence.
    if (std::exchange(recoveries_, directory.recoveries.size()) > directory.recoveries.size()) {
      run_.commit(restart_run, nullptr);
    }
    open_new_parts(directory, /*are_all=*/false);
  }

  void describe(Status& status) const override {
    for (const std::unique_ptr<FenceRound>& round : rounds_) {
      note_error(round->holdup(), status);
    }
    if (const std::string error = standby_.error_text(); !error.empty()) {
      note_error("cannot call the standby: " + error, status);
    } else if (report_.has_value()) {
      status.is_stalled = is_stalled_;
      status.lag_ms =
          report_->milliseconds < 0 ? std::nullopt : std::optional(report_->milliseconds);
      note_error(report_->text.empty() ? "" : "the standby reports: " + report_->text, status);
    }
    if (const std::optional<Inventory>& inventory = status.record.state.inventory) {
      std::ranges::copy(inventory->excluded, std::back_inserter(status.unfollowed));
    }
    if (report_.has_value() && report_->timestamp > 0) {
      status.applied = report_->timestamp;
    }
  }

 private:
  void open_new_parts(const model::Directory& directory, bool are_all) {
    FenceOrder order{.retention_ms = run_.record.pairing.retention_ms};
    for (const model::KeyspaceId part : parts_of(directory)) {
      if (covered_.insert(part).second) {
        order.parts.push_back(part);
      }
    }
    if (order.parts.empty()) {
      return;
    }
    const auto round = rounds_.emplace(rounds_.end());
    *round = run_.fence(std::move(order), [this, round, are_all](const FenceOutcome&) {
      if (are_all && run_.record.state.is_opening) {
        run_.commit(finish_opening, nullptr);
      }
      rounds_.erase(round);
    });
  }

  void hand_over(const Takeover& takeover) {
    const PairId pair = run_.record.pairing.pair;
    standby_.repeat({.kind = ControlKind::handover,
                     .pair = {.id = pair.id, .term = pair.term - 1},
                     .takeover = takeover},
                    // A cluster that has left the pair needs no handover. watch() reports it.
                    [this](const base::Result<ControlReply>&) {
                      run_.commit(finish_handover, [this] { watch(); });
                    });
  }

  void watch() {
    standby_.send({.kind = ControlKind::hello, .pair = run_.record.pairing.pair}, kWatchLimit,
                  [this](base::Result<ControlReply> reply) {
                    if (reply.has_value()) {
                      report_ = *std::move(reply);
                      take_inventory();
                    } else {
                      watch_later();
                    }
                  });
  }

  void watch_later() { watch_timer_->arm(run_.host.executor.now() + kWatchInterval); }

  void take_inventory() {
    const PairId pair = run_.record.pairing.pair;
    inventory_call_.send(
        {.kind = ControlKind::inventory, .pair = pair}, kWatchLimit,
        [this, pair](const base::Result<ControlReply>& reply) {
          is_stalled_ = reply.has_value() && reply->milliseconds != 0;
          std::optional<Inventory> inventory = inventory_in(reply);
          if (inventory.has_value() && inventory != run_.record.state.inventory &&
              run_.host.cluster_version() >= model::kClusterVersionCompleteStandby) {
            run_.commit(store_inventory(pair, *std::move(inventory)), [this] { watch_later(); });
          } else {
            watch_later();
          }
        });
  }

  static base::Status restart_run(Draft& draft) {
    draft.restarts = true;
    return {};
  }
  static base::Status finish_opening(Draft& draft) {
    draft.record.state.is_opening = false;
    return {};
  }
  static base::Status finish_handover(Draft& draft) {
    draft.record.state.takeover.reset();
    return {};
  }

  Run& run_;
  PeerCall standby_;
  PeerCall inventory_call_;  // its failure is no error, because an older standby refuses it
  bool is_stalled_ = false;
  std::unique_ptr<port::Timer> watch_timer_;
  std::optional<ControlReply> report_;
  std::size_t recoveries_;
  std::set<model::KeyspaceId> covered_;
  // Separate rounds, so that an unavailable shard does not keep a new keyspace from recording.
  std::list<std::unique_ptr<FenceRound>> rounds_;
};

}  // namespace

std::unique_ptr<Duty> make_primary_role_duty(Run& run, const model::Directory& directory) {
  return std::make_unique<PrimaryRoleDuty>(run, directory);
}

}  // namespace ostraka::standby
