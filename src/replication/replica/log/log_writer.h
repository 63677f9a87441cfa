// Issues a replica's writes to the log store and tracks them, in order, until they are durable.
//
// Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/log_store.h"
#include "protocol/core/effects.h"
#include "protocol/core/protocol.h"
#include "replication/replica/driver/replica_state.h"
#include "replication/replica/driver/ring_queue.h"
#include "replication/replica/replica.h"

#include <cstdint>

namespace ostraka::replica {

class Health;

class LogWriter {
 public:
  struct Environment {
    model::ShardId shard;
    port::LogStore& log;
    const protocol::Protocol& protocol;
    const StepTime& time;
    Health& health;  // is notified of each write, to detect a disk that hangs
  };
  // What has to happen once a write is durable.
  enum class Kind : std::uint8_t {
    of_protocol,     // the protocol is fed Durable
    unawaited,       // nothing
    snapshot_reset,  // the installation of a snapshot ends
  };
  struct PendingWrite {
    Kind kind = Kind::of_protocol;
    std::uint64_t cookie = 0;
    base::Instant begun;
    protocol::AppendToken token;
    model::Term term;
    model::LogIndex index;
  };

  LogWriter(const Environment& environment, const protocol::HardState& hard_state)
      : env_(environment), hard_state_(hard_state) {}

  // `write` holds the entries of `append` with their payloads.
  void append(const protocol::Append& append, port::LogWrite&& write);
  void append_unawaited(port::LogWrite&& write);
  // Rewrites the unchanged hard state to measure the disk's latency.
  void probe();
  // Makes the log start after `start`.
  void reset(const LogPosition& start, Kind kind);

  // Whether the oldest pending write is among those that are durable up to `cookie`.
  [[nodiscard]] bool has_durable(std::uint64_t cookie) {
    return !pending_.empty() && pending_.front().cookie <= cookie;
  }
  // Both require !idle().
  [[nodiscard]] const PendingWrite& oldest() { return pending_.front(); }
  void pop() { pending_.pop(); }
  [[nodiscard]] bool idle() const { return pending_.empty(); }
  void release_memory() { pending_ = {}; }

 private:
  PendingWrite& begin_write(Kind kind);

  Environment env_;
  protocol::HardState hard_state_;  // as last written
  std::uint64_t last_cookie_ = 0;
  RingQueue<PendingWrite> pending_;
};

}  // namespace ostraka::replica
