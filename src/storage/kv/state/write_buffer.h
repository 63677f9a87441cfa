// The write-behind buffer of a shard: applied writes that the engine does not have yet, and the
// caches that must stay consistent with them.
//
// A read looks at `pending`, then `leaving`, then the cache, then the engine. Writes reach the
// engine in one atomic batch that ends between two log entries. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"
#include "storage/kv/apply/unwritten_replies.h"
#include "storage/kv/mvcc/version_writer.h"
#include "storage/kv/state/pending.h"
#include "storage/kv/state/record_cache.h"
#include "storage/kv/state_machine.h"
#include "storage/kv/types/collection/elements.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class WriteBuffer {
 public:
  // `engine` and `options` outlive the buffer.
  WriteBuffer(model::ShardId shard, port::Engine& engine, const StateMachineOptions& options);

  // Drops all buffered writes and caches, and adopts the engine's current epoch.
  void reset();
  // Fails with io_error if the engine was reopened since reset(), because it may have lost writes.
  [[nodiscard]] base::Status check_epoch() const;
  // check_epoch() fails until the next reset(). No engine has epoch 0.
  void invalidate() { epoch_ = 0; }

  // Encodes pending keys, their expiry index entries, elements and replies into `batch`.
  void emit();
  // Writes `batch`, which holds the state at `applied`. After an error everything stays buffered.
  // Requires emit(), and that nothing is leaving.
  [[nodiscard]] base::Status write(model::LogIndex applied);
  // As write(), but asynchronous: the writes are `leaving` until wait_for_write().
  void begin_write(model::LogIndex applied);
  // True while an asynchronous write is running.
  [[nodiscard]] bool is_writing() const { return writing_ != nullptr && !writing_->done(); }
  // Completes the in-flight write, if any. After an error, its writes stay buffered.
  [[nodiscard]] base::Status wait_for_write();
  // The key's newest buffered slot below `pending`, or null.
  [[nodiscard]] const Slot* find_older(base::ByteView stored_key, std::uint64_t hash) const {
    const Slot* const slot = leaving.find(stored_key, hash);
    return slot != nullptr ? slot : below_dry_run.find(stored_key, hash);
  }
  // Frees the buffers and caches. Requires that everything is written.
  void release_memory();
  void clear_caches() {
    cache.clear();
    elements.cache().clear();
    if (elements.watcher != nullptr) {
      elements.watcher->forget_rows();
    }
  }
  // Bytes not yet handed to the engine.
  [[nodiscard]] std::size_t waiting_bytes() const {
    return pending.bytes() + elements.bytes() + replies.bytes() + batch->bytes();
  }
  // Whether waiting_bytes() exceeds the shard's limit or its share of the node's budget.
  [[nodiscard]] bool is_write_due();

  // `batch` has a range deletion of all keys: drops the buffered writes that the deletion covers.
  void note_all_keys_removed();
  // Entries from this time on were added to the expiry index by other means.
  void note_indexed(std::int64_t due_ms) { first_indexed_ = std::min(first_indexed_, due_ms); }
  // A lower bound on the times added to the expiry index since the last call.
  [[nodiscard]] std::int64_t take_first_indexed();
  // A batch that is not yet written deletes all of the shard's keys, so reads must ignore the
  // engine.
  [[nodiscard]] bool is_engine_cleared() const {
    return batch_clears_engine_ || in_flight_clears_engine_;
  }

  model::LogIndex stored_index;  // the applied index that the engine holds
  Pending pending;
  Pending leaving;        // older than `pending`: in flight, or refused by the engine
  Pending below_dry_run;  // the in-flight layer during a dry run (overlay.h); otherwise empty
  std::unique_ptr<port::WriteBatch> batch;
  OldVersionWriter old_versions{batch};
  Elements elements;
  UnwrittenReplies replies;
  // Valid for a key only if neither `pending` nor `leaving` has the key.
  RecordCache cache;

 private:
  struct IndexChange {
    std::int64_t due_ms = 0;
    const Slot* slot = nullptr;
    bool is_removal = false;
    std::uint32_t position = 0;  // in index_changes_; keeps equal expiry times in key order
  };

  void set_clears_engine(bool batch_clears, bool in_flight_clears);
  void emit(Slot& slot);
  void emit_index_changes();

  const model::ShardId shard_;
  port::Engine& engine_;
  const StateMachineOptions& options_;
  std::uint64_t epoch_ = 0;  // of the engine, at reset()
  base::BudgetShare waiting_share_{options_.write_behind_budget};
  std::vector<Slot*> order_;
  std::vector<IndexChange> index_changes_;
  std::int64_t first_indexed_ = std::numeric_limits<std::int64_t>::max();
  std::string record_;
  std::string index_key_;
  std::unique_ptr<port::WriteBatch> in_flight_batch_;
  model::LogIndex in_flight_index_;             // the applied index in that batch
  bool batch_clears_engine_ = false;            // `batch` deletes all older keys
  bool in_flight_clears_engine_ = false;        // the same for in_flight_batch_
  std::unique_ptr<port::EngineWrite> writing_;  // writes in_flight_batch_; destroyed first
};

}  // namespace ostraka::kv
