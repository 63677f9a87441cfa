// The leader's part in keeping caches within their size limits. It proposes the commands of
// kv::Evictor, one at a time, and delays other proposals while eviction is behind.
//
// Design: docs/design/0052. Threads: the shard's reactor.
#pragma once

#include "model/ids.h"
#include "port/cold_read.h"
#include "port/executor.h"
#include "replication/replica/driver/deferred.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/proposals/proposal_queue.h"
#include "storage/kv/evictor.h"

#include <memory>

namespace ostraka::replica {

class Eviction {
 public:
  struct Environment {
    port::Executor& executor;
    Driver& driver;
    kv::StateMachine& state_machine;
    ProposalQueue& proposal_queue;
    port::EngineCache* engine_cache;  // may be null
  };
  explicit Eviction(const Environment& environment);

  // Call after entries were applied, and periodically.
  void check();
  // Call when a leadership begins, and when the replica stops.
  void reset();
  // Whether the shard must not quiesce.
  [[nodiscard]] bool is_busy() const { return env_.state_machine.evictor().has_work(); }

 private:
  [[nodiscard]] bool leads() const { return env_.driver.leads() && env_.driver.is_clock_ready(); }
  void step();

  Environment env_;
  model::LogIndex proposed_at_;  // of the command that is not yet applied, if any
  bool has_failed_ = false;      // the last step; delaying writes would then not help
  port::ColdRead read_;
  Deferred step_later_;
  std::unique_ptr<port::Timer> timer_;  // continues a search that has found nothing yet
};

}  // namespace ostraka::replica
