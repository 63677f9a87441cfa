// Key counts of those of databases 0 to 15 that are sharded, for INFO. Each query starts a
// background count in the shards, and returns the result of the previous count.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/router_calls.h"
#include "gateway/resp/server_info.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

class ShardedKeyCounts {
 public:
  ShardedKeyCounts(port::Executor& executor, router::Router& router);

  // Replaces the meta shard's counts for these databases.
  void fill_in(std::vector<gateway::resp::DatabaseFacts>& databases);
  // Starts a count, unless one is running or has just finished.
  void refresh();

 private:
  void ask();
  void on_counted(base::Instant requested_at, const base::Result<std::string>& answer);

  port::Executor& executor_;
  router::Router& router_;
  std::map<std::uint32_t, gateway::resp::DatabaseFacts> counted_;
  bool is_counting_ = false;
  base::Instant next_at_;
  // The state of the running count.
  std::uint32_t database_ = 0;
  std::string position_;
  gateway::resp::DatabaseFacts facts_;
  double remaining_ms_ = 0;
  std::unique_ptr<port::Timer> timer_;
  cluster::RouterCalls calls_;
};

}  // namespace ostraka::node
