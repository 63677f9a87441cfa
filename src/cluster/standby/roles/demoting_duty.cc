// A demoting primary stops its writes and finds its last change (switchover.h, step 2).
#include "base/planted_bug.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/duty.h"

namespace ostraka::standby {
namespace {

class DemotingDuty final : public Duty {
 public:
  // A prepared transaction still commits behind the fence, after any change that is known before.
  DemotingDuty(Run& run, const model::Directory& directory)
      : round_(run.fence({.parts = parts_of(directory),
                          .mode = codec::StandbyMode::read_only,
                          .retention_ms = run.record.pairing.retention_ms,
                          .drains = !planted(base::PlantedBug::standby_switchover_undrained)},
                         [this, &run](const FenceOutcome& outcome) {
                           run.final_change = outcome.latest_change;
                           round_.reset();
                         })) {}

  void describe(Status& status) const override {
    note_error(round_ == nullptr ? "" : round_->holdup(), status);
  }

 private:
  std::unique_ptr<FenceRound> round_;
};

}  // namespace

std::unique_ptr<Duty> make_demoting_duty(Run& run, const model::Directory& directory) {
  return std::make_unique<DemotingDuty>(run, directory);
}

}  // namespace ostraka::standby
