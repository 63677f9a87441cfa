// Batches runs of pipelined writes (routing/router/sharded/write_run.h) on popular keys.
//
// A run starts at once and without locks, unless one of its keys is contended. A key is contended
// for a short time after a run that uses it has had a conflict, or after two runs of a batch have
// used it. Such runs wait in one queue per keyspace. A batch takes its locks first, so the batches
// of different nodes take turns instead of aborting each other.
//
// Design: docs/design/0031. Threads: one reactor.
#pragma once

#include "routing/router/sharded/routed_call.h"
#include "routing/txn/batch/batch_queues.h"
#include "routing/txn/batch/contended_keys.h"

#include <memory>

namespace ostraka::txn {

class PipelineQueues final : public BatchQueues {
 public:
  explicit PipelineQueues(Coordinator& coordinator);

  [[nodiscard]] static bool takes(const router::RoutedCall& routed);

 private:
  void admit(const std::shared_ptr<Member>& member) override;
  void configure(const Batch& batch, CommandRun::Request& request) override;
  void on_released(const std::shared_ptr<Queue>& queue,
                   const CommandRun::Summary& summary) override;

  void enqueue_in_keyspace(const std::shared_ptr<Member>& member);
  void note_shared_keys(const Batch& batch);

  ContendedKeys contended_;
};

}  // namespace ostraka::txn
