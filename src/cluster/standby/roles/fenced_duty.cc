// A fenced cluster stops serving, and saves the writes that its promoted standby lacks.
#include "cluster/standby/lost/lost_writes_saver.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/duty.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::standby {
namespace {

class FencedDuty final : public Duty {
 public:
  // The longest retention, because the changes are the only record of what was lost.
  FencedDuty(Run& run, const model::Directory& directory)
      : run_(run),
        directory_(directory),
        round_(run.fence({.parts = parts_of(directory),
                          .mode = codec::StandbyMode::loading,
                          .retention_ms = codec::kRetentionMsMax,
                          .drains = true},
                         [this](const FenceOutcome& outcome) {
                           run_.final_change = outcome.latest_change;
                           on_cluster_changed();
                         })) {}

  // The file is saved again if its node has been removed.
  void on_cluster_changed() override {
    const std::optional<LostWrites>& lost = run_.record.state.lost;
    if (!run_.final_change.has_value() || saver_ != nullptr ||
        (lost.has_value() && is_available(*lost, run_.host))) {
      return;
    }
    saver_ = std::make_unique<LostWritesSaver>(
        run_.host, directory_, run_.record, [this](const base::Result<LostWrites>& saved) {
          if (saved.has_value()) {
            record(*saved);
          } else {
            run_.fail({saved.error().code, "saving the lost writes: " + saved.error().context});
          }
        });
  }

  void describe(Status& status) const override {
    if (!run_.final_change.has_value()) {
      note_error(round_->holdup(), status);
    } else if (saver_ != nullptr) {
      note_error(saver_->holdup(), status);
    }
  }

 private:
  void record(const LostWrites& lost) {
    run_.host.log.write(
        cluster::LogLevel::warning,
        fmt::format("this cluster's standby was promoted without {} of its changes{}{}",
                    lost.changes, lost.file.empty() ? "" : ", which are saved in ", lost.file));
    run_.commit(
        [lost](Draft& draft) {
          draft.record.state.lost = lost;
          return base::Status();
        },
        [this] { saver_.reset(); });
  }

  Run& run_;
  const model::Directory directory_;  // its parts cannot change in this role
  std::unique_ptr<FenceRound> round_;
  std::unique_ptr<LostWritesSaver> saver_;
};

}  // namespace

std::unique_ptr<Duty> make_fenced_duty(Run& run, const model::Directory& directory) {
  return std::make_unique<FencedDuty>(run, directory);
}

}  // namespace ostraka::standby
