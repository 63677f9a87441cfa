// Finds, without clocks, a timestamp at or after all completed writes within a footprint.
//
// A transaction is acknowledged while its write intents may still be unresolved, and then has no
// change in the log yet. The survey therefore asks each shard for its change log's status until no
// intent remains that is as old as the first reply, and until the shard records changes.
//
// Requests are repeated without a deadline, so the caller gives up by destroying the survey.
// Threads: one reactor. `done` runs in a later turn, and may destroy the survey. Destruction runs
// no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/sync/footprint.h"
#include "codec/txn/mvcc.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"
#include "routing/router/router.h"
#include "routing/router/shard_map.h"

#include <cstddef>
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
};

class WriteSurvey {
 public:
  using OnDone = std::move_only_function<void(codec::Timestamp)>;

  WriteSurvey(const LocalCluster& cluster, const Footprint& footprint, OnDone done);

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
  router::CallbackClient client_;
  OnDone done_;
  const base::Instant began_;
  std::deque<Question> unsent_;
  std::vector<Question> paused_;
  std::size_t in_flight_ = 0;
  codec::Timestamp latest_ = 0;
  std::unique_ptr<port::Timer> timer_;
};

// The pause between two polls for something that has been awaited this long. It adds an eighth to
// the wait at most, and keeps a long wait cheap.
[[nodiscard]] base::Duration poll_pause_after(base::Duration waited);

}  // namespace ostraka::standby
