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

// The keyspace to ask about this keyspace's database. If it is gone, the request says so.
[[nodiscard]] inline model::KeyspaceId holder_of(Shards& shards, model::KeyspaceId keyspace) {
  const base::Result<Keyspace> holder = shards.keyspace(keyspace);
  return holder.has_value() ? holder->id : keyspace;
}

class Requests {
 public:
  Requests(port::Executor& executor, Shards& shards) : executor_(executor), shards_(shards) {}

  // `done` is called in a later turn. Errors: cursor_too_old, not_found (the keyspace or its stream
  // is gone), database_moves (ask the keyspace that holds the database now; for a request that
  // passes the migration fence: the keyspace was dropped), and those that indicate damage or a bug.
  void send(const codec::Operation& operation, Shards::OnResults done) {
    send(std::span(&operation, 1), std::move(done));
  }
  // The same as a task.
  port::Task<base::Result<std::string>> call(const codec::Operation& operation);
  // One command. Its operations must address the same shard.
  void send(std::span<const codec::Operation> operations, Shards::OnResults done);
  [[nodiscard]] Shards& shards() const { return shards_; }
  [[nodiscard]] std::size_t unanswered() const { return pending_.size(); }
  // The shard of the oldest unanswered request, once that request is overdue.
  [[nodiscard]] std::optional<Holdup> holdup() const;

 private:
  struct Pending {
    codec::CommandBuilder command;
    model::KeyspaceId keyspace;
    std::string position;
    base::Instant sent_at;
    bool passes_fence = false;
    std::optional<base::Error> last_error = {};
  };

  port::Task<base::Result<std::string>> repeat_until_answered(Pending request);

  port::Executor& executor_;
  Shards& shards_;
  std::list<Pending> pending_;  // in the order of send()
  port::TaskGroup tasks_{executor_};
};

}  // namespace ostraka::changes
