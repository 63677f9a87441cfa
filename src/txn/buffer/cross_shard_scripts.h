// Scripts whose keys lie in several shards, and those of open transactions. They run here, where
// their client is, and pause while a shard answers a command. Each has an interpreter's machine of
// its own meanwhile, so the scripts of shards that are led here never wait for them.
//
// Threads: one reactor. Destruction calls nobody.
#pragma once

#include "base/time.h"
#include "codec/command/operation.h"
#include "router/sharded/async_calls.h"
#include "router/sharded/sharded_context.h"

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
  // Each may take the memory that a script is allowed. Others wait for a place, in their order.
  // Up to as many more run for transactions with locks, each older than all before it.
  static constexpr std::size_t kRunningMax = 32;

  CrossShardScripts(router::ShardedContext& context, router::AsyncCalls& async_calls)
      : context_(context), async_calls_(async_calls) {}
  CrossShardScripts(const CrossShardScripts&) = delete;
  CrossShardScripts& operator=(const CrossShardScripts&) = delete;
  ~CrossShardScripts() = default;

  // `script` is a run_script whose bytes live as long as `done`, which is not called from within.
  // The answer counts when the workspace has committed. Failure::script_ended: the workspace has
  // failed, and never will.
  void run(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& script,
           router::OnAnswer done);
  // Ends those that take long. False: there are none.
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
  std::deque<std::weak_ptr<Run>> computing_;  // of those that run: they take turns
};

}  // namespace ostraka::txn
