#include "cluster/standby/sync/catch_up.h"

#include "cluster/standby/sync/mode_record.h"

namespace ostraka::standby {

CatchUp::CatchUp(const LocalCluster& cluster, cluster::DirectoryAccess& directory)
    : cluster_(cluster),
      directory_(directory),
      client_(cluster.executor, cluster.router),
      began_(cluster.executor.now()),
      timer_(cluster.executor.make_timer(
          [this] { timestamp_.has_value() ? poll() : read_keyspaces(); })) {
  read_keyspaces();
}

// The node's own map may lack a keyspace to which another node has written.
void CatchUp::read_keyspaces() {
  directory_.read(
      [this, alive = std::weak_ptr(alive_)](const base::Result<cluster::ReadDirectory>& read) {
        if (alive.expired()) {
          return;
        }
        if (!read.has_value()) {
          repeat();
          return;
        }
        Footprint everything;
        everything.add_everything(read->directory);
        last_part_ = everything.last_part();
        survey_ =
            std::make_unique<WriteSurvey>(cluster_, everything, [this](codec::Timestamp timestamp) {
              timestamp_ = timestamp;
              poll();
            });
      });
}

void CatchUp::poll() {
  read_mode_record(cluster_.executor, client_, [this](const base::Result<ModeRecord>& record) {
    is_done_ = record.has_value() && record->confirmation.covers(last_part_, *timestamp_);
    if (!is_done_) {
      repeat();
    }
  });
}

void CatchUp::repeat() {
  const base::Instant now = cluster_.executor.now();
  timer_->arm(now + poll_pause_after(now - began_));
}

}  // namespace ostraka::standby
