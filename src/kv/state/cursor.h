// Walks the shard's keys of one keyspace in order of their positions, pending writes over the
// engine. Keys that have expired are walked too: whoever examines keys counts them, so that work is
// bounded.
//
// One direction at a time; every seek starts anew. Writing invalidates the cursor until the next
// seek. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/state/live_keys.h"
#include "kv/state/shard_state.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class Cursor {
 public:
  explicit Cursor(ShardState& state) : state_(state) {}

  // Whether places among removed keys are walked like keys that have expired, so that no move takes
  // long. Replicas have different ones: not for what an entry does.
  enum class TombstoneRuns : bool { passed, shown };

  // First key of [lower, upper), positions; an empty upper is the end of the keyspace.
  void seek_forward(model::KeyspaceId keyspace, base::ByteView lower, base::ByteView upper,
                    TombstoneRuns gaps = TombstoneRuns::passed);
  // Last key of [lower, upper).
  void seek_reverse(model::KeyspaceId keyspace, base::ByteView lower, base::ByteView upper);
  [[nodiscard]] bool valid() const { return source_ != Source::none; }
  void advance();
  // Valid until the next move, both of them.
  [[nodiscard]] base::ByteView position() const;
  [[nodiscard]] base::ByteView user_key() const { return state_.meta.extent.key_at(position()); }
  // False when the key has expired. Errors: corruption.
  [[nodiscard]] base::Result<bool> read(LiveRecord& live) const;
  // Errors: what ended the walk (io_error, corruption).
  [[nodiscard]] base::Status status() const { return engine_->status(); }
  // Gives the engine's iterator back: it may pin what it sees.
  void release();

 private:
  enum class Source : std::uint8_t { none, engine, pending, both };

  void seek(model::KeyspaceId keyspace, base::ByteView from, base::ByteView to, TombstoneRuns gaps);
  void settle();
  void step_engine();
  void step_pending();
  [[nodiscard]] const Slot* pending_slot() const;

  ShardState& state_;
  bool forward_ = true;
  Source source_ = Source::none;
  std::unique_ptr<port::EngineIterator> engine_;
  // Those that the walk has not passed: a heap with the next one on top, since most walks end after
  // a few keys and need no order of all.
  std::vector<const Slot*> slots_;
};

}  // namespace ostraka::kv
