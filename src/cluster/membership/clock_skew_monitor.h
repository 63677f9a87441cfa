// Logs clock skew for the operator: once when it starts and once when it ends.
//
// Threads: the node's reactor. `log` outlives it.
#pragma once

#include "cluster/log.h"
#include "model/ids.h"
#include "replication/replica/clock/clock_fence.h"
#include "replication/replica/replica.h"

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>

namespace ostraka::cluster {

class ClockSkewMonitor {
 public:
  using NameOf = std::function<std::string(model::NodeId)>;
  explicit ClockSkewMonitor(Log& log, NameOf name_of) : log_(log), name_of_(std::move(name_of)) {}

  // Called periodically with the local replica's status.
  void tick(const replica::Status& status);
  void tick(const replica::ClockFenceStatus& fence);

 private:
  void check_log_time(base::Duration ahead);
  void check_peer(const replica::PeerClock& clock);

  Log& log_;
  NameOf name_of_;
  bool log_time_skew_ = false;
  bool is_fenced_ = false;
  std::uint64_t lagging_checks_ = 0;  // consecutive checks with log time behind the clock
  std::set<model::NodeId> differing_;
};

}  // namespace ostraka::cluster
