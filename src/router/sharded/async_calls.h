// What a transaction over shards waits for: the answer of a shard, a pause, its turn at a key.
//
// Each errand ends by one call of its closure, never from within the call that began it: so a
// transaction goes from step to step without nesting, and may own nothing but its closures.
// Threads: one reactor. Destruction calls nobody.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/txn/transaction.h"
#include "port/executor.h"
#include "router/router.h"
#include "router/sharded/sharded_context.h"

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

// As a Call is told it.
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

  // Writes to one shard are done in the order in which they are asked.
  void ask(ShardRequest request, OnAnswer done);
  void soon(port::Closure closure);
  void after(base::Duration pause, port::Closure closure);
  // True: the claim need not wait any longer. False: the patience has run out.
  void wait_for_lock(const codec::QualifiedKey& key, base::ByteView id, base::Duration wait_timeout,
                     std::move_only_function<void(bool)> done);

  // Certainly not done, and the keys are elsewhere, or will be.
  [[nodiscard]] bool has_moved(const Answer& answer) const;
  // Before asking again, after so many answers of that kind in a row.
  [[nodiscard]] static base::Duration backoff_after_moves(unsigned moves);
  // A definite error, when the node stops or the deadline has passed.
  [[nodiscard]] std::optional<base::Error> abort_reason(base::Instant deadline) const;

  // Behind that of the routers: pauses are over, and all closures are called until none is left.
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
  // Outlived by closures in the executor's queue.
  std::shared_ptr<AsyncCalls*> alive_;
};

}  // namespace ostraka::router
