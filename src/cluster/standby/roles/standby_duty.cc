// A standby follows its primary, and runs or cancels the stored switchover attempt.
#include "cluster/standby/roles/duty.h"
#include "cluster/standby/roles/local_follower.h"
#include "cluster/standby/roles/switchover.h"

#include <utility>

namespace ostraka::standby {
namespace {

// The primary's writes pause for at least as long as the standby lags.
constexpr std::int64_t kSwitchoverLagMsMax = 2'000;

class StandbyDuty final : public Duty {
 public:
  explicit StandbyDuty(Run& run) : run_(run), local_(run) {
    local_.follower.start(run.fail);
    on_cluster_changed();
  }

  void on_cluster_changed() override {
    const RoleState& state = run_.record.state;
    if (state.step == SwitchoverStep::none) {
      switchover_.reset();
    } else if (switchover_ == nullptr || switchover_->attempt() != state.attempt) {
      switchover_ = std::make_unique<Switchover>(run_, local_.follower);
    }
  }

  void describe(Status& status) const override {
    FollowerStatus following = local_.follower.status();
    status.is_stopped = following.state == FollowerState::stopped;
    status.is_stalled = following.is_stalled;
    status.error = std::move(following.error);
    if (run_.store.progress().is_consistent) {
      status.applied = following.applied;
      status.lag_ms = following.lag_ms;
    }
    std::erase_if(following.parts,
                  [](const PartStatus& part) { return part.state == PartState::visible; });
    status.copying = std::move(following.parts);
    status.unfollowed = std::move(following.unfollowed);
    status.is_ready_for_switchover = following.is_ready_for_switchover && following.is_connected &&
                                     switchover_ == nullptr && status.lag_ms.has_value() &&
                                     *status.lag_ms <= kSwitchoverLagMsMax;
    status.applied_changes = following.applied_changes;
    status.received_bytes = following.received_bytes;
    if (switchover_ != nullptr) {
      switchover_->describe(status);
    }
  }

 private:
  Run& run_;
  LocalFollower local_;
  std::unique_ptr<Switchover> switchover_;
};

}  // namespace

std::unique_ptr<Duty> make_standby_duty(Run& run) { return std::make_unique<StandbyDuty>(run); }

}  // namespace ostraka::standby
