// Sends a request to every shard of some parts, by position and in parallel.
//
// Each reply names the shard's upper bound, which is asked too. A round therefore covers every
// position, however stale the shard map is and whatever splits or merges meanwhile. Requests must
// be idempotent. They are repeated without a deadline, so the caller gives up by destroying the
// round. A part that was dropped is skipped.
//
// Threads: one reactor. `done` runs in a later turn, and may destroy the round. Destruction runs no
// callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/changes/change_log.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"
#include "routing/router/cluster_router.h"

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::standby {

class ShardRound {
 public:
  struct Verdict {
    std::string upper = {};
    std::string repeats_because = {};  // continues "a shard ..."; empty: the shard is finished
  };
  struct Request {
    std::function<codec::Operation(model::KeyspaceId part, base::ByteView position)> encode;
    // An error ends the round, unless it is retryable.
    std::function<base::Result<Verdict>(model::KeyspaceId part, base::ByteView results)> judge;
  };
  using OnDone = std::move_only_function<void(base::Status)>;

  ShardRound(port::Executor& executor, router::ClusterRouter& router,
             const std::vector<model::KeyspaceId>& parts, Request request, OnDone done);

  // Why a request was last repeated; empty if none was.
  [[nodiscard]] const std::string& holdup() const { return holdup_; }

 private:
  using Place = std::pair<model::KeyspaceId, std::string>;

  void add(const Place& place);
  void proceed();
  void on_results(const Place& place, const base::Result<std::string>& results);
  void repeat(const Place& place, const std::string& reason);

  port::Executor& executor_;
  router::ClusterRouter& router_;
  router::CallbackClient client_;
  Request request_;
  OnDone done_;
  std::set<Place> known_;
  std::deque<Place> unsent_;
  std::vector<Place> paused_;
  std::size_t in_flight_ = 0;
  const base::Instant began_;
  std::string holdup_;
  std::unique_ptr<port::Timer> timer_;
};

// A round after which no shard of the parts gives a write this timestamp or an earlier one, except
// for transactions that are already prepared. It waits for a clock that is too far behind.
[[nodiscard]] std::unique_ptr<ShardRound> close_timestamp(
    port::Executor& executor, router::ClusterRouter& router,
    const std::vector<model::KeyspaceId>& parts, codec::Timestamp timestamp,
    ShardRound::OnDone done);
// The request of such a round. `check` may be null; it returns Verdict::repeats_because.
using ChangeLogCheck = const char* (*)(const codec::ChangeLogStatus& status);
[[nodiscard]] ShardRound::Request closing_request(codec::Timestamp timestamp, ChangeLogCheck check);

}  // namespace ostraka::standby
