// Writes a checkpoint when the directory changes in a way that affects routing.
//
// A restarted node applies its log only after a leader has sent it the commit index. While the meta
// shard has no quorum, the node therefore routes by the directory in its last checkpoint. Keyspace
// changes are saved at once. Shard changes come in bursts and are saved together a little later.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <memory>
#include <tuple>
#include <vector>

namespace ostraka::cluster {

class DirectoryCheckpoints {
 public:
  DirectoryCheckpoints(port::Executor& executor, store::Store& store);

  // The directory that the node found in its checkpoint.
  void begin(const ReadDirectory& stored) { static_cast<void>(note(stored)); }
  // The directory as applied by the local replica of the meta shard.
  void on_directory(const ReadDirectory& applied);
  // The same, if only these shards have changed.
  void on_shards(std::uint64_t version, const ShardChanges& changes);
  void stop();

 private:
  // A shard, the epoch of its bounds, whether it serves, and the serial of its PrimaryConfig.
  using Route = std::tuple<model::ShardId, model::Epoch, bool, std::uint64_t>;

  [[nodiscard]] static Route route_of(const model::ShardRecord& shard);
  // Returns the deadline for saving the changes since the last call; never if there are none.
  [[nodiscard]] base::Instant note(const ReadDirectory& read);
  void save_by(base::Instant deadline);
  void save();

  port::Executor& executor_;
  store::Store& store_;
  std::uint64_t version_ = 0;
  std::vector<model::KeyspaceRecord> keyspaces_;
  std::vector<Route> routes_;  // sorted
  base::Instant due_ = base::Instant::never();
  std::unique_ptr<port::Timer> timer_;
  bool is_stopped_ = false;
  port::TaskGroup tasks_{executor_};
};

}  // namespace ostraka::cluster
