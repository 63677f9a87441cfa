// Checks that the position at which a consumer, a standby or a site resumes belongs to this
// history, and not to a history that was rolled back or that ran on a copy of the cluster.
//
// Every position comes from the clock of a shard, so some shard must have it in a timeline. The
// shards are asked in turn, and the first usually has it. Design: docs/design/0055.
//
// Threads: one reactor. The Shards must outlive it. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "routing/changes/shards.h"
#include "routing/changes/stream_status.h"

#include <memory>
#include <optional>
#include <vector>

namespace ostraka::changes {

class Requests;  // internal/requests.h

class LineageCheck {
 public:
  struct Cursor {
    codec::Timestamp timestamp = 0;
    std::vector<model::KeyspaceId> keyspaces = {};  // all that it can come from; not empty
  };

  // `cursors` must not be empty. `on_verdict` is called in a later turn, and may destroy the check.
  // Unavailable shards are awaited without a deadline.
  LineageCheck(port::Executor& executor, Shards& shards, std::vector<Cursor> cursors,
               port::Closure on_verdict);
  ~LineageCheck();
  LineageCheck(const LineageCheck&) = delete;
  LineageCheck& operator=(const LineageCheck&) = delete;

  // Errors: history_diverged, and those of Reader::take().
  [[nodiscard]] const std::optional<base::Status>& verdict() const { return verdict_; }
  [[nodiscard]] std::optional<Holdup> holdup() const;

 private:
  const std::unique_ptr<Requests> requests_;
  std::optional<base::Status> verdict_;
  port::TaskGroup tasks_;
};

// The verdict for one cursor, for a caller that does not report which shard it waits for.
port::Task<base::Status> check_lineage(Shards* shards, LineageCheck::Cursor cursor);

}  // namespace ostraka::changes
