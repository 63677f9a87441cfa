// Removes the tombstones of one keyspace that all sites have seen, and counts the others. It also
// trims the change log up to there, so the log is long only while a site is away.
//
// A sweep runs only if the keyspace or the horizon has changed, so an idle keyspace stays
// quiescent. A failed sweep is repeated later. Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/multi_leader/host.h"
#include "cluster/multi_leader/local_keyspace.h"
#include "cluster/multi_leader/progress.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <cstdint>
#include <functional>
#include <optional>

namespace ostraka::multi_leader {

class Collector {
 public:
  // Receives the status of the local shards before each sweep, and returns the horizon.
  using HorizonOf = std::function<Timestamp(const codec::CellPage&)>;
  struct Sweep {
    Timestamp horizon = 0;
    Timestamp latest_change = 0;
    std::uint64_t tombstones = 0;  // that it has found
    std::uint64_t conflicted_keys = 0;
    bool has_collected = false;
  };

  Collector(const Host& host, model::KeyspaceId keyspace, HorizonOf horizon_of);

  [[nodiscard]] const std::optional<Sweep>& last_sweep() const { return last_; }

 private:
  port::Task<> run();
  port::Task<base::Status> collect(Sweep* sweep);
  void trim_logs(const Sweep& sweep);

  port::Executor& executor_;
  const router::ClusterRouter& router_;
  LocalKeyspace local_;
  const HorizonOf horizon_of_;
  std::optional<Sweep> last_;
  base::Instant next_trim_at_;
  Timestamp trimmed_until_ = 0;
  Timestamp next_trim_until_ = 0;
  port::TaskGroup tasks_{executor_};
};

}  // namespace ostraka::multi_leader
