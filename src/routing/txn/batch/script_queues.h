// Batches cross-shard scripts: a script that declares a key of a running batch waits in that
// batch's queue. Moves between lists are queued too, because job queues use them on the keys of
// their scripts.
//
// Design: docs/design/0043. Threads: one reactor.
#pragma once

#include "routing/router/sharded/routed_call.h"
#include "routing/txn/batch/batch_queues.h"
#include "routing/txn/batch/contended_keys.h"

#include <memory>

namespace ostraka::txn {

class ScriptQueues final : public BatchQueues {
 public:
  explicit ScriptQueues(Coordinator& coordinator);

  [[nodiscard]] bool takes(const router::RoutedCall& routed) const;

 private:
  void admit(const std::shared_ptr<Member>& member) override;
  void configure(const Batch& batch, bool has_lock, CommandRun::Request& request) override;
  void on_released(const std::shared_ptr<Queue>& queue,
                   const CommandRun::Summary& summary) override;

  // Batches on these keys lock first, instead of wasting an attempt.
  ContendedKeys contended_{base::Duration::milliseconds(250)};
};

}  // namespace ostraka::txn
