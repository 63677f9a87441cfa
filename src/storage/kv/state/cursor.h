// Iterates over the shard's keys of one keyspace in position order, merging buffered writes with
// the engine. Expired keys are included, so that callers can count them against their work limit.
//
// Each seek fixes the direction. A write invalidates the cursor until the next seek. Threads: the
// shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/state/shard_state.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class Cursor {
 public:
  explicit Cursor(ShardState& state) : state_(state) {}

  // Whether the cursor stops inside long runs of engine tombstones, as it does at expired keys, so
  // that every move is fast. These stops differ between replicas, so log entries must not use
  // `shown`.
  enum class TombstoneRuns : bool { passed, shown };

  // Seeks to the first key at positions [lower, upper); an empty upper means the keyspace's end.
  void seek_forward(model::KeyspaceId keyspace, base::ByteView lower, base::ByteView upper,
                    TombstoneRuns gaps = TombstoneRuns::passed);
  // Last key of [lower, upper).
  void seek_reverse(model::KeyspaceId keyspace, base::ByteView lower, base::ByteView upper,
                    TombstoneRuns gaps = TombstoneRuns::passed);
  [[nodiscard]] bool valid() const { return source_ != Source::none; }
  void advance();
  // Moves a forward cursor to the first key at or after a later position.
  void skip_to(model::KeyspaceId keyspace, base::ByteView position);
  // Both views are valid until the next move.
  [[nodiscard]] base::ByteView position() const;
  [[nodiscard]] base::ByteView user_key() const { return state_.meta.extent.key_at(position()); }
  // False when the key has expired or is hidden from clients; `live` is still set. Errors:
  // corruption.
  [[nodiscard]] base::Result<bool> read(LiveRecord& live) const;
  // The error that ended the iteration: io_error, corruption.
  [[nodiscard]] base::Status status() const { return engine_->status(); }
  // Releases the engine's iterator, which may pin memory and files.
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
  // The buffered slots not yet visited. A heap, because most scans end after a few keys and do not
  // need a full sort.
  std::vector<const Slot*> slots_;
};

}  // namespace ostraka::kv
