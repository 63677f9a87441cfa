#include "cluster/standby/sync/catch_up.h"

#include "cluster/standby/sync/mode_record.h"
#include "codec/txn/mvcc.h"
#include "port/task/wait.h"

namespace ostraka::standby {

bool CatchUp::poll() {
  if (!is_done_ && tasks_.empty()) {
    tasks_.spawn(wait(), [this] { is_done_ = true; });
  }
  return is_done_;
}

port::Task<> CatchUp::wait() {
  const auto pause = [this, began = cluster_.executor.now()] {
    return port::delay(poll_pause_after(cluster_.executor.now() - began));
  };

  // The node's own map may lack a keyspace to which another node has written.
  base::Result<cluster::ReadDirectory> read = co_await directory_.read();
  while (!read.has_value()) {
    co_await pause();
    read = co_await directory_.read();
  }
  Footprint everything;
  everything.add_everything(read->directory);

  const port::Completion<codec::Timestamp> found;
  TimestampQuery query(cluster_, everything, found.callback());
  const codec::Timestamp timestamp = co_await found;

  while (true) {
    const base::Result<ModeRecord> record = co_await read_mode_record(&cluster_);
    if (record.has_value() && record->confirmation.covers(everything.last_part(), timestamp)) {
      co_return;
    }
    co_await pause();
  }
}

}  // namespace ostraka::standby
