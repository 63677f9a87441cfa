// Finds, without clocks, a timestamp at or after all completed writes within a footprint.
//
// A transaction is acknowledged while its write intents may still be unresolved, and then has no
// change in the log yet. The query therefore asks each shard for its change log's status until no
// intent remains that is as old as the first reply, and until the shard records changes.
//
// Held replies wait for the query. Unlike ShardClient::call_all(), it therefore asks only the
// shards of the footprint, and repeats sooner.
//
// Requests are repeated without a deadline, so the caller gives up by destroying the query.
// Threads: one reactor. `done` runs in a later turn, and may destroy the query. Destruction runs
// no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/sync/footprint.h"
#include "codec/txn/mvcc.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "routing/router/router.h"
#include "routing/router/shard_client.h"
#include "routing/router/shard_map.h"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

// How a node's own requests reach its cluster. Everything outlives the users.
struct LocalCluster {
  port::Executor& executor;
  router::Router& router;  // not the gate
  std::function<const router::ShardMap&()> map;

  [[nodiscard]] router::ShardClient client() const { return router::ShardClient(router); }
};

class TimestampQuery {
 public:
  using OnDone = std::move_only_function<void(codec::Timestamp)>;

  TimestampQuery(const LocalCluster& cluster, const Footprint& footprint, OnDone done);

 private:
  struct Question {
    PositionRange range;
    std::optional<codec::Timestamp> first_clock = {};
  };

  void add_shards_of(const PositionRange& range);
  void proceed();
  void on_results(Question question, const base::Result<std::string>& results);
  void repeat(Question question);

  const LocalCluster& cluster_;
  OnDone done_;
  const base::Instant began_;
  std::deque<Question> unsent_;
  std::vector<Question> paused_;
  codec::Timestamp latest_ = 0;
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup calls_{cluster_.executor};
};

// The pause between two polls for something that has been awaited this long. It adds an eighth to
// the wait at most, and keeps a long wait cheap.
[[nodiscard]] base::Duration poll_pause_after(base::Duration waited);

}  // namespace ostraka::standby
