// Sends requests to the shards, and repeats each until it has a result or cannot
// ever get one. The requests must be idempotent.
//
// Threads: one reactor. Destruction drops the callbacks, and is allowed within a callback.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "routing/changes/shards.h"
#include "routing/changes/stream_status.h"

#include <cstddef>
#include <list>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace ostraka::changes {

class Requests {
 public:
  Requests(port::Executor& executor, Shards& shards) : executor_(executor), shards_(shards) {}

  // `done` is called in a later turn. Errors: cursor_too_old, not_found (the keyspace or its stream
  // is gone), and those that indicate damage or a bug.
  void send(const codec::Operation& operation, Shards::OnResults done) {
    send(std::span(&operation, 1), std::move(done));
  }
  // One command. Its operations must address the same shard.
  void send(std::span<const codec::Operation> operations, Shards::OnResults done);
  [[nodiscard]] std::size_t unanswered() const { return pending_.size(); }
  // The shard of the oldest unanswered request, once that request is overdue.
  [[nodiscard]] std::optional<Holdup> holdup() const;

 private:
  struct Pending {
    codec::CommandBuilder command;
    model::KeyspaceId keyspace;
    std::string position;
    base::Instant sent_at;
    std::optional<base::Error> last_error = {};
  };

  port::Task<base::Result<std::string>> repeat_until_answered(Pending request);

  port::Executor& executor_;
  Shards& shards_;
  std::list<Pending> pending_;  // in the order of send()
  port::TaskGroup tasks_{executor_};
};

}  // namespace ostraka::changes
