// Key counts of those of databases 0 to 15 that are sharded, for INFO. Each query starts a
// background count in the shards, and returns the result of the previous count.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "gateway/resp/server_info.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "routing/router/router.h"

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::node {

class ShardedKeyCounts {
 public:
  ShardedKeyCounts(port::Executor& executor, router::Router& router)
      : executor_(executor), router_(router) {}

  // Replaces the meta shard's counts for these databases.
  void fill_in(std::vector<gateway::resp::DatabaseFacts>& databases);
  // Starts a count, unless one is running or has just finished.
  void refresh();

 private:
  [[nodiscard]] model::KeyspaceId keyspace_of(std::uint32_t database) const;
  port::Task<> count_all();
  port::Task<> count(std::uint32_t database);

  port::Executor& executor_;
  router::Router& router_;
  std::map<std::uint32_t, gateway::resp::DatabaseFacts> counted_;
  base::Instant next_at_;
  port::TaskGroup counting_{executor_};
};

}  // namespace ostraka::node
