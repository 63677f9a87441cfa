// Sends requests to the shards, and repeats each until it has a result or cannot
// ever get one. The requests must be idempotent.
//
// Threads: one reactor. Destruction drops the callbacks, and is allowed within a callback.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "port/executor.h"
#include "routing/changes/shards.h"
#include "routing/changes/stream_status.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::changes {

class Requests {
 public:
  Requests(port::Executor& executor, Shards& shards);
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;
  ~Requests() = default;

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
    codec::CommandBuilder request;
    model::KeyspaceId keyspace;
    std::string position;
    base::Instant sent_at;
    Shards::OnResults done;
    std::optional<base::Error> last_error = {};
  };

  void ask(std::uint64_t number);
  void on_results(std::uint64_t number, const base::Result<std::string>& results);

  port::Executor& executor_;
  Shards& shards_;
  std::map<std::uint64_t, Pending> pending_;  // in the order of send()
  std::uint64_t sent_ = 0;
  std::vector<std::uint64_t> to_repeat_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<Requests*> alive_ = std::make_shared<Requests*>(this);
};

}  // namespace ostraka::changes
