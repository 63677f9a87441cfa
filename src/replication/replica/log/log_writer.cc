#include "replication/replica/log/log_writer.h"

#include "base/planted_bug.h"
#include "replication/replica/health/health.h"

#include <utility>

namespace ostraka::replica {

void LogWriter::append(const protocol::Append& append, port::LogWrite&& write) {
  if (append.hard_state.has_value()) {
    hard_state_ = *append.hard_state;
    write.hard_state = append.hard_state;
  }
  PendingWrite& pending = begin_write(Kind::of_protocol);
  pending.token = append.token;
  pending.term = append.term;
  pending.index = append.index;
  env_.log.append(env_.shard, pending.cookie, std::move(write));
}

void LogWriter::append_unawaited(port::LogWrite&& write) {
  env_.log.append(env_.shard, begin_write(Kind::unawaited).cookie, std::move(write));
}

void LogWriter::probe() {
  port::LogWrite write;
  write.hard_state = hard_state_;
  append_unawaited(std::move(write));
}

// A slot-based engine keeps the entries after `start`: this node has accepted them, and a leader
// may have counted that. Dropping them could leave a chosen value missing from the next leader's
// quorum.
void LogWriter::reset(const LogPosition& start, Kind kind) {
  const std::uint64_t cookie = begin_write(kind).cookie;
  if (env_.protocol.keeps_slots() && !planted(base::PlantedBug::replica_install_resets_slots)) {
    env_.log.start_after(env_.shard, cookie, start.index, start.term);
  } else {
    env_.log.reset(env_.shard, cookie, start.index, start.term, hard_state_);
  }
}

LogWriter::PendingWrite& LogWriter::begin_write(Kind kind) {
  PendingWrite& pending = pending_.push();
  pending = {};
  pending.kind = kind;
  pending.cookie = ++last_cookie_;
  pending.begun = env_.time.now();
  env_.health.watch_log();
  return pending;
}

}  // namespace ostraka::replica
