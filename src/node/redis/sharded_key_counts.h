// How many keys those of databases 0 to 15 have that are cut, for INFO: asked of their shards in
// the background when somebody has looked, so an answer is that of the look before.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/router_calls.h"
#include "gateway/resp/server_info.h"
#include "port/executor.h"
#include "router/router.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

class ShardedKeyCounts {
 public:
  ShardedKeyCounts(port::Executor& executor, router::Router& router);

  // Puts them in place of what the home shard has of these databases.
  void fill_in(std::vector<gateway::resp::DatabaseFacts>& databases);
  // Begins a count, unless one is under way or has just been.
  void refresh();

 private:
  void ask();
  void on_counted(base::Instant requested_at, const base::Result<std::string>& answer);

  port::Executor& executor_;
  router::Router& router_;
  std::map<std::uint32_t, gateway::resp::DatabaseFacts> counted_;
  bool is_counting_ = false;
  base::Instant next_at_;
  // Of the count that is under way:
  std::uint32_t database_ = 0;
  std::string position_;
  gateway::resp::DatabaseFacts facts_;
  double remaining_ms_ = 0;
  std::unique_ptr<port::Timer> timer_;
  cluster::RouterCalls calls_;
};

}  // namespace ostraka::node
