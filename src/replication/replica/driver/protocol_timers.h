// The timers that a protocol has requested. Deadlines are kept in the protocol's own time, so they
// can be suspended while the shard is quiesced and resumed with the remaining time.
//
// Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "port/executor.h"
#include "protocol/core/effects.h"
#include "replication/replica/clock/protocol_clock.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/driver/replica_state.h"
#include "replication/replica/options.h"

#include <memory>
#include <vector>

namespace ostraka::replica {

class ProtocolTimers {
 public:
  struct Environment {
    port::Executor& executor;
    Driver& driver;  // is fed TimerFired
    const StepTime& time;
    const ProtocolClock& protocol_clock;
    const Options& options;
  };
  explicit ProtocolTimers(const Environment& environment) : env_(environment) {}

  // While suspended, only records the deadlines.
  void arm(const std::vector<protocol::TimerRequest>& requests);
  void suspend();
  // Requires that the protocol's clock runs again.
  void resume();
  void clear() { timers_.clear(); }

 private:
  struct ProtocolTimer {
    std::unique_ptr<port::Timer> timer;
    base::Instant deadline = base::Instant::never();  // in the protocol's time
  };

  Environment env_;
  std::vector<ProtocolTimer> timers_;  // by TimerId
  bool is_suspended_ = false;
};

}  // namespace ostraka::replica
