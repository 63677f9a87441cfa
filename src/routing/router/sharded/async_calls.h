// The asynchronous calls that cross-shard transactions wait for: a shard's reply, a timer, a key
// lock.
//
// Each call ends by running its closure once, never from within the function that started it. So a
// transaction advances step by step without recursion, and needs no owner except its closures.
// Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/txn/transaction.h"
#include "port/executor.h"
#include "routing/router/router.h"
#include "routing/router/sharded/sharded_context.h"

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::router {

class ShardedWaits;

// Encoded results.
using Answer = base::Result<std::string>;
using OnAnswer = std::move_only_function<void(Answer)>;

// Converts an answer to the form that Call::complete() takes.
[[nodiscard]] inline base::Result<base::ByteView> view_of(const Answer& answer) {
  return answer.has_value() ? base::Result<base::ByteView>(*answer)
                            : std::unexpected(answer.error());
}

struct ShardRequest {
  model::ShardId shard;
  base::Buffer command;
  bool read_only = false;
  base::Instant deadline;
  Consistency consistency = {};
};

class AsyncCalls {
 public:
  AsyncCalls(ShardedContext& context, NodeRouter& meta_shard, ShardedWaits& waits);
  AsyncCalls(const AsyncCalls&) = delete;
  AsyncCalls& operator=(const AsyncCalls&) = delete;
  ~AsyncCalls();

  // Writes to one shard are applied in the order of these calls.
  void ask(ShardRequest request, OnAnswer done);
  void soon(port::Closure closure);
  void after(base::Duration pause, port::Closure closure);
  // `done` receives true if the lock was granted, and false after the timeout.
  void wait_for_lock(const codec::QualifiedKey& key, base::ByteView id, base::Duration wait_timeout,
                     std::move_only_function<void(bool)> done);

  // The command was certainly not executed, and its keys are or will be in another shard.
  [[nodiscard]] bool has_moved(const Answer& answer) const;
  // The delay before a retry, after `moves` such answers in a row.
  [[nodiscard]] static base::Duration backoff_after_moves(unsigned moves);
  // Returns a definite error if the node is stopping or the deadline has passed.
  [[nodiscard]] std::optional<base::Error> abort_reason(base::Instant deadline) const;

  // Call after stopping the routers. Ends all timers, and runs closures until none is left.
  void stop();

 private:
  struct Asked;
  struct Waiting;
  using Pauses = std::multimap<base::Instant, port::Closure>;

  void on_answer(Asked& asked, const base::Result<base::ByteView>& results);
  void end_waiting(Waiting& waiting, bool is_lock_granted);
  Pauses::iterator pause_until(base::Instant end, port::Closure closure);
  void end_pauses(base::Instant now);
  void run_ready();

  ShardedContext& context_;
  NodeRouter& meta_shard_;
  ShardedWaits& waits_;
  std::list<Asked> asked_;
  std::vector<std::unique_ptr<Session>> idle_meta_sessions_;
  std::list<Waiting> waiting_;
  Pauses pauses_;
  std::deque<port::Closure> ready_;
  std::unique_ptr<port::Timer> timer_;
  bool is_posted_ = false;
  bool is_ending_ = false;
  // Closures in the executor's queue can outlive this object, and check this pointer.
  std::shared_ptr<AsyncCalls*> alive_;
};

}  // namespace ostraka::router
