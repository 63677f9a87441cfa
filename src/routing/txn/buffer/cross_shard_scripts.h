// Runs cross-shard scripts and the scripts of interactive transactions. They run on the client's
// node and are suspended while a shard executes a command. Each has its own interpreter instance,
// so they never delay the scripts of shards that this node leads.
//
// Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "base/time.h"
#include "codec/command/operation.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/router/sharded/sharded_context.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::txn {

class TxnBuffer;

class CrossShardScripts {
 public:
  // Each running script may use the full script memory limit; further scripts wait in FIFO order.
  // Pessimistic transactions get as many extra slots, each for a script older than all running
  // ones.
  static constexpr std::size_t kRunningMax = 32;

  CrossShardScripts(router::ShardedContext& context, router::AsyncCalls& async_calls)
      : context_(context), async_calls_(async_calls) {}
  CrossShardScripts(const CrossShardScripts&) = delete;
  CrossShardScripts& operator=(const CrossShardScripts&) = delete;
  ~CrossShardScripts() = default;

  // `script` is a run_script operation. `done` keeps its bytes alive and is never called
  // synchronously. The answer is valid only once the write buffer has committed. After
  // Failure::script_ended the buffer has failed and will never commit.
  void run(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& script,
           router::OnAnswer done);
  // Kills long-running scripts. Returns false if there are none.
  bool kill();

 private:
  class Run;

  void admit();
  [[nodiscard]] bool has_capacity_for(std::int64_t since) const;
  void start(std::shared_ptr<Run> run);
  void resume_later(std::weak_ptr<Run> run);
  void resume_next();
  void remove(const Run& run);

  router::ShardedContext& context_;
  router::AsyncCalls& async_calls_;
  std::vector<std::shared_ptr<Run>> running_;
  std::deque<std::shared_ptr<Run>> waiting_;
  std::multimap<std::int64_t, std::shared_ptr<Run>> waiting_with_locks_;  // by age
  std::deque<std::weak_ptr<Run>> computing_;  // running scripts, scheduled round-robin
};

}  // namespace ostraka::txn
