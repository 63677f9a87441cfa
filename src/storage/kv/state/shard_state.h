// The state that all components of a shard's state machine share: the metadata, the write buffer,
// the in-memory state of each part (state/shard_part.h), and the context of the current entry or
// read.
//
// Threads: the shard's reactor. Components hold a reference; StateMachine owns the state.
#pragma once

#include "base/planted_bug.h"
#include "base/result.h"
#include "port/engine.h"
#include "storage/kv/apply/command_meter.h"
#include "storage/kv/apply/long_work.h"
#include "storage/kv/cache/caches.h"
#include "storage/kv/change_log/change_log.h"
#include "storage/kv/keys/removal_history.h"
#include "storage/kv/mvcc/mvcc_state.h"
#include "storage/kv/notifications/awaited_keys.h"
#include "storage/kv/notifications/key_changes.h"
#include "storage/kv/reshard/fences.h"
#include "storage/kv/standby/fence_state.h"
#include "storage/kv/state/keyspaces.h"
#include "storage/kv/state/lineage.h"
#include "storage/kv/state/shard_meta.h"
#include "storage/kv/state/write_buffer.h"
#include "storage/kv/state_machine.h"
#include "storage/kv/txn/lock_table.h"
#include "storage/kv/types/collection/elements.h"
#include "storage/versioned/key.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class ListSegments;
class Sessions;
class SharedStorage;

class ShardState {
 public:
  ShardState(model::ShardId shard_in, port::Engine& engine_in, SessionLimits limits_in,
             StateMachineOptions options_in);

  // Drops buffered writes and loads every part from the engine. A read-only view has no sessions.
  [[nodiscard]] base::Status load(Sessions* sessions = nullptr);
  // Writes the pending keys in key order, the applied record and the rest of `batch` to the engine
  // atomically. After an error, everything stays buffered.
  [[nodiscard]] base::Status write();
  // Whether code outside the open long work may use the keys and buffers. Errors: busy, io_error.
  [[nodiscard]] base::Status check_usable();
  // Adds all pending writes and the applied record to the batch. write() calls this.
  void emit_pending();
  // As write(), but asynchronous: the writes are `leaving` until buffer.wait_for_write(). Requires
  // that nothing is leaving.
  void begin_write();
  // Writes everything to the engine and frees the buffers and caches.
  void release_memory();
  // The shard's configuration from entry `index` on.
  void set_configuration(std::shared_ptr<const model::Configuration> configuration,
                         model::LogIndex index, base::ByteView encoded);

  // Call before an entry's commands.
  void begin_entry() {
    buffer.pending.begin_entry();
    serials_given_ = 0;
  }
  // Call after setting the entry's log time. A frozen shard's MVCC state must not change, because
  // its neighbour will absorb it.
  void begin_timestamp() {
    if (!meta.extent.frozen()) [[likely]] {
      mvcc.advance(meta.applied.log_time);
    }
    write_at(mvcc.now());
  }
  // Sets the timestamp of the entry's subsequent writes.
  void write_at(codec::Timestamp timestamp) {
    change_log.write_at(timestamp);
    if (mvcc.is_retained() || buffer.old_versions.is_on()) [[unlikely]] {
      buffer.old_versions.write_at(mvcc.is_retained() ? timestamp : 0,
                                   meta.applied.index.next().value() + meta.merge.version_offset);
    }
  }
  // Call before the table of unsharded keyspaces changes.
  void save_old_keyspaces();
  // The version of the entry's writes. It increases with the log, and across splits and merges.
  void set_version(model::LogIndex version) { version_ = version; }
  [[nodiscard]] model::LogIndex version() const { return version_; }
  // A unique identity for a collection that the entry creates.
  [[nodiscard]] versioned::Version next_serial() {
    return {.high = version_.value(), .low = serials_given_++};
  }

  void set_bounds(model::ShardBounds bounds);
  void set_merge(const MergeRecord& now);
  // Another shard now owns the keys. The engine has that fact, or gets it before any later write.
  void relinquish_keys();
  // Removes every key of a shard with bounds. The removal is visible at once and reaches the engine
  // with the batch. Later writes are unaffected.
  void remove_all_keys();
  // A key has expired iff its expiry is at or before the applied log time.
  [[nodiscard]] bool expired(std::int64_t expiry_ms) const {
    return expiry_ms != 0 && is_over(expiry_ms);
  }
  // Until end_read(), expired() also records keys that have expired only by `clock` (may be null).
  void begin_read(ReadClock* clock) {
    read_clock_ = clock;
    reading_ = true;
  }
  // Returns whether the read met such a key.
  [[nodiscard]] bool end_read() {
    read_clock_ = nullptr;
    reading_ = false;
    return std::exchange(saw_expired_key_, false);
  }
  [[nodiscard]] bool is_reading() const { return reading_; }
  // The current time for a read: the applied log time, or the read clock if it is later.
  [[nodiscard]] base::WallTime log_time_of_read() const {
    return read_clock_ == nullptr ? meta.applied.log_time
                                  : std::max(meta.applied.log_time, read_clock_->log_time());
  }
  // What enter_dry_run() suspends and leave_dry_run() restores (apply/overlay.h).
  struct Observers {
    ReadClock* clock;
    bool is_reading;
    bool notes_changes;
    bool saves_old_versions;
  };
  [[nodiscard]] Observers enter_dry_run();
  void leave_dry_run(const Observers& observers);
  [[nodiscard]] bool is_dry_run() const { return is_dry_run_; }
  // Whether writes may belong to a change stream (change_log/recorder.h).
  [[nodiscard]] bool records_changes() const { return change_log.has_streams() && !is_dry_run_; }
  // Whether readers rely on the timestamps of writes, so that every transaction must have one.
  [[nodiscard]] bool needs_timestamps() const {
    return mvcc.is_retained() || change_log.has_streams();
  }
  // An upper bound on the version at which the key with this hash was last removed. Not replicated.
  // It lets a reader verify that an absent key did not exist between two reads.
  [[nodiscard]] std::uint64_t last_removal(std::uint64_t hash) const {
    return removals_[hash % removals_.size()];
  }
  void note_removal(std::uint64_t hash) {
    if (!is_dry_run_) {
      removals_[hash % removals_.size()] = version_.value();
    }
  }
  // Any key may have been removed by the entry that is being applied.
  void note_removals();
  // After a load: any key may have been removed up to the applied entry.
  void reset_removals() { removals_.fill(meta.applied.index.value() + meta.merge.version_offset); }
  [[nodiscard]] versioned::KeyPrefix prefix(model::KeyspaceId keyspace) const {
    return keyspaces.prefix(keyspace);
  }

  const model::ShardId shard;
  port::Engine& engine;
  const SessionLimits limits;
  const StateMachineOptions options;
  ShardMeta meta{shard, engine, options};
  WriteBuffer buffer{shard, engine, options};
  LongWork work{meta.applied, buffer, options};
  std::uint64_t expired_keys = 0;  // removed since startup; not replicated
  CommandMeter meter;
  Keyspaces keyspaces;
  MvccState mvcc;
  model::LogIndex flush_copied_for;  // the entry whose flush has its old versions (mvcc_flush.h)
  MigrationFences fences{*this};
  ChangeLog change_log{*this};
  ShardLineage lineage{*this};
  RemovalHistory removals{*this};
  StandbyFence standby_fence;
  Caches caches{*this};
  Orphans orphans;
  ListSegments* list_segments = nullptr;  // null in a read-only view
  SharedStorage* shared = nullptr;        // null with local storage, and in a read-only view
  bool is_etcd = false;             // the keys are the rows of an etcd store (etcd/etcd_shard.h)
  bool is_memory_released = false;  // reads do not fill the caches
  // Set in an MVCC view: whether the entry with this version changed the stored key after the
  // view's timestamp.
  std::function<base::Result<bool>(base::ByteView, std::uint64_t)> is_changed_later;
  AwaitedKeys awaited{keyspaces};
  KeyChanges changes{shard, options.watcher, keyspaces, meta.extent};
  LockTable locks{shard};
  // A lower bound on the times in the expiry index.
  std::int64_t expiry_min = std::numeric_limits<std::int64_t>::min();

 private:
  [[nodiscard]] bool is_over(std::int64_t expiry_ms) const;

  ReadClock* read_clock_ = nullptr;       // of the current read
  mutable bool saw_expired_key_ = false;  // expired by read_clock_ only
  bool reading_ = false;
  bool is_dry_run_ = false;
  std::array<std::uint64_t, 64> removals_{};
  model::LogIndex version_;
  std::uint32_t serials_given_ = 0;
};

}  // namespace ostraka::kv
