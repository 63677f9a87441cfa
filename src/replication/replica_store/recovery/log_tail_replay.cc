#include "replication/replica_store/recovery/log_tail_replay.h"

namespace ostraka::store {
namespace {

port::LogEntry noop_entry(model::LogIndex index, model::Term term) {
  port::LogEntry entry;
  entry.meta.index = index;
  entry.meta.term = term;
  entry.meta.kind = protocol::EntryKind::noop;
  return entry;
}

}  // namespace

base::Status LogTailReplay::apply(kv::StateMachine& state,
                                  const std::vector<port::LogEntry>& rest) {
  for (const port::LogEntry& entry : rest) {
    // A slot that this replica never received becomes a no-op.
    while (state.applied().next() < entry.meta.index) {
      const port::LogEntry missing = noop_entry(state.applied().next(), state.applied_term());
      OSTRAKA_TRY(state.apply({&missing, 1}, *this));
    }
    if (state.applied() >= entry.meta.index) {
      continue;
    }
    is_void_ = false;
    base::Status applied = state.apply({&entry, 1}, *this);
    if (is_void_) {
      const port::LogEntry instead = noop_entry(entry.meta.index, entry.meta.term);
      applied = state.apply({&instead, 1}, *this);
    }
    OSTRAKA_TRY(applied);
  }
  return {};
}

base::Status LogTailReplay::prepare_absorb(model::ShardId right, model::LogIndex frozen_at) {
  const NeighbourState found = look_(right, frozen_at);
  is_void_ = found == NeighbourState::never;
  return found == NeighbourState::frozen
             ? base::Status()
             : base::fail(base::ErrorCode::busy, "a shard that was merged is not here yet");
}

}  // namespace ostraka::store
