// The state that all components of a shard's state machine share: the metadata, the write buffer,
// the in-memory state of each part (state/shard_part.h), and the context of the current entry or
// read.
//
// Threads: the shard's reactor. Components hold a reference; StateMachine owns the state.
#pragma once

#include "base/planted_bug.h"
#include "base/result.h"
#include "kv/changes/awaited_keys.h"
#include "kv/changes/key_changes.h"
#include "kv/mvcc/mvcc_state.h"
#include "kv/reshard/fences.h"
#include "kv/state/keyspaces.h"
#include "kv/state/shard_meta.h"
#include "kv/state/write_buffer.h"
#include "kv/state_machine.h"
#include "kv/txn/lock_table.h"
#include "kv/types/collection/elements.h"
#include "port/engine.h"
#include "versioned/key.h"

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

class Sessions;

class ShardState {
 public:
  ShardState(model::ShardId state_in, port::Engine& engine_in, SessionLimits limits_in,
             StateMachineOptions options_in);

  // Drops buffered writes and loads every part from the engine. A read-only view has no sessions.
  [[nodiscard]] base::Status load(Sessions* sessions = nullptr);
  // Hands pending writes, in key order, the applied record and whatever else is in `batch` to the
  // engine as one. After an error all of it goes on waiting.
  [[nodiscard]] base::Status write();
  // Everything pending, and the applied record, into the batch. write() does it.
  void emit_pending();
  // As write(), beside the reactor: from then on all of it is `leaving`, until settle(). Requires
  // that nothing is leaving.
  void begin_write();
  // Everything goes to the engine, and what is remembered of it is forgotten.
  void release_memory();
  // The shard's configuration from entry `index` on.
  void set_configuration(std::shared_ptr<const model::Configuration> configuration,
                         model::LogIndex index, base::ByteView encoded);

  // An entry's commands begin.
  void begin_entry() {
    buffer.pending.begin_entry();
    serials_given_ = 0;
  }
  // Behind the log time of an entry. The past of a frozen shard stays as its neighbour will find
  // it.
  void begin_timestamp() {
    if (!meta.extent.frozen()) [[likely]] {
      mvcc.advance(meta.applied.log_time);
    }
    write_at(mvcc.now());
  }
  // The moment of the entry's writes from here on.
  void write_at(codec::Timestamp timestamp) {
    if (mvcc.is_retained() || buffer.old_versions.is_on()) [[unlikely]] {
      buffer.old_versions.write_at(mvcc.is_retained() ? timestamp : 0,
                                   meta.applied.index.next().value() + meta.merge.version_offset);
    }
  }
  // The table of whole keyspaces is about to change.
  void save_old_keyspaces();
  // The version that keys get from the entry; it rises with the log, and over cuts of the shard.
  void set_version(model::LogIndex version) { version_ = version; }
  // The identity of a collection that the entry makes: no other one ever has it.
  [[nodiscard]] versioned::Version next_serial() {
    return {.high = version_.value(), .low = serials_given_++};
  }

  // What the shard holds from now on.
  void set_bounds(model::ShardBounds bounds);
  void set_merge(const MergeRecord& now);
  // The keys are another shard's from here on, by what the engine has, or will have first.
  void relinquish_keys();
  // Removes every key of a shard with bounds: at once as anybody sees it, in the engine with the
  // batch. What is written afterwards stays.
  void remove_all_keys();
  // A key has expired iff its deadline is not later than the applied log time.
  [[nodiscard]] bool expired(std::int64_t expiry_ms) const {
    return expiry_ms != 0 && is_over(expiry_ms);
  }
  // Between the two, expired() also notes keys whose time is over by `clock` (may be null) alone.
  void begin_read(ReadClock* clock) {
    read_clock_ = clock;
    reading_ = true;
  }
  // Whether there were any.
  [[nodiscard]] bool end_read() {
    read_clock_ = nullptr;
    reading_ = false;
    return std::exchange(saw_expired_key_, false);
  }
  [[nodiscard]] bool is_reading() const { return reading_; }
  // What a read takes for the log time.
  [[nodiscard]] base::WallTime log_time_of_read() const {
    return read_clock_ == nullptr ? meta.applied.log_time
                                  : std::max(meta.applied.log_time, read_clock_->log_time());
  }
  // Between the two, writes are only tried (overlay.h).
  struct Observers {
    ReadClock* clock;
    bool is_reading;
    bool notes_changes;
    bool saves_old_versions;
  };
  [[nodiscard]] Observers enter_dry_run();
  void leave_dry_run(const Observers& observers);
  [[nodiscard]] bool is_dry_run() const { return is_dry_run_; }
  // A version that the key with this hash has not been removed behind. No part of the state: by it
  // a reader knows that an absent key was not there in between.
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
  std::uint64_t expired_keys = 0;  // removed since the start; no part of the state
  Keyspaces keyspaces;
  MvccState mvcc;
  model::LogIndex flush_copied_for;  // the entry whose flush has its former rows (kept_flush.h)
  MigrationFences fences{*this};
  Orphans orphans;
  bool is_memory_released = false;  // keeps nothing of what is read
  // In a view of the past: whether the entry with this version has changed the stored key behind
  // the view's moment.
  std::function<base::Result<bool>(base::ByteView, std::uint64_t)> is_changed_later;
  AwaitedKeys awaited{keyspaces};
  KeyChanges changes{shard, options.watcher, keyspaces, meta.extent};
  LockTable locks{shard};
  // No entry of the expiry index has an earlier deadline.
  std::int64_t expiry_min = std::numeric_limits<std::int64_t>::min();

 private:
  [[nodiscard]] bool is_over(std::int64_t expiry_ms) const;

  ReadClock* read_clock_ = nullptr;       // of the read that is under way
  mutable bool saw_expired_key_ = false;  // by it
  bool reading_ = false;
  bool is_dry_run_ = false;
  std::array<std::uint64_t, 64> removals_{};
  model::LogIndex version_;
  std::uint32_t serials_given_ = 0;
};

}  // namespace ostraka::kv
