// What the parts of a state machine share: where the shard lies, what has been applied, and the
// writes that wait for the engine.
//
// Threads: the shard's reactor. The parts hold a reference; StateMachine owns it.
#pragma once

#include "base/planted_bug.h"
#include "base/result.h"
#include "kv/internal/awaited_keys.h"
#include "kv/internal/claims.h"
#include "kv/internal/elements.h"
#include "kv/internal/extent.h"
#include "kv/internal/former_rows.h"
#include "kv/internal/gates.h"
#include "kv/internal/key_changes.h"
#include "kv/internal/keyspaces.h"
#include "kv/internal/meta_record.h"
#include "kv/internal/past.h"
#include "kv/internal/pending.h"
#include "kv/internal/record_cache.h"
#include "kv/internal/unwritten_replies.h"
#include "kv/state_machine.h"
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

class ShardState {
 public:
  ShardState(model::ShardId state_in, port::Engine& engine_in, SessionLimits limits_in,
             StateMachineOptions options_in);

  // Reads the meta records and the generations; drops what is pending.
  [[nodiscard]] base::Status load();
  // Hands pending writes, in key order, the applied record and whatever else is in `batch` to the
  // engine as one. After an error all of it goes on waiting.
  [[nodiscard]] base::Status write();
  // Everything pending, and the applied record, into the batch. write() does it.
  void emit_pending();
  // As write(), beside the reactor: from then on all of it is `leaving`, until settle(). Requires
  // that nothing is leaving.
  void begin_write();
  // True while the engine is at it.
  [[nodiscard]] bool is_writing() const { return writing_ != nullptr && !writing_->done(); }
  // The end of what is leaving; does nothing when nothing is. After an error it goes on waiting.
  [[nodiscard]] base::Status settle();
  // The newest slot of the key that is older than `pending`; null: none waits.
  [[nodiscard]] const Slot* find_older(base::ByteView stored_key, std::uint64_t hash) const {
    const Slot* const slot = leaving.find(stored_key, hash);
    return slot != nullptr ? slot : below_trial.find(stored_key, hash);
  }
  // Everything goes to the engine, and what is remembered of it is forgotten.
  void release_memory();
  void clear_caches() {
    cache.clear();
    elements.cache().clear();
  }
  // Not handed over yet.
  [[nodiscard]] std::size_t waiting_bytes() const {
    return pending.bytes() + elements.bytes() + replies.bytes() + batch->bytes();
  }
  // Whether that is more than the shard may let wait, by its own bound or by that of the node.
  [[nodiscard]] bool is_write_due();
  // io_error when the engine was opened anew since load(): it may hold less than was applied.
  [[nodiscard]] base::Status check_epoch() const;
  // check_epoch() fails until the next load(). No engine has epoch 0.
  void invalidate() { epoch_ = 0; }
  // format_unknown when this program is too old for a cluster at this version.
  [[nodiscard]] base::Status check_version_known(std::uint64_t version) const;
  // The shard's configuration from entry `index` on.
  void set_configuration(std::shared_ptr<const model::Configuration> configuration,
                         model::LogIndex index, base::ByteView encoded);

  // An entry's commands begin.
  void begin_entry() {
    pending.begin_entry();
    serials_given_ = 0;
  }
  // Behind the log time of an entry. The past of a frozen shard stays as its neighbour will find
  // it.
  void begin_moment() {
    if (!extent.frozen()) [[likely]] {
      past.advance(applied.log_time);
    }
    write_at(past.now());
  }
  // The moment of the entry's writes from here on.
  void write_at(codec::Moment moment) {
    if (past.is_kept() || former.is_on()) [[unlikely]] {
      former.write_at(past.is_kept() ? moment : 0,
                      applied.index.next().value() + merge.version_offset);
    }
  }
  // The table of whole keyspaces is about to change.
  void keep_keyspaces();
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
  void let_go();
  // Removes every key of a shard with bounds: at once as anybody sees it, in the engine with the
  // batch. What is written afterwards stays.
  void remove_all_keys();
  // No entry that went into the expiry index since the last call has an earlier deadline.
  [[nodiscard]] std::int64_t take_first_indexed();
  // The keys in the engine are removed by a batch that it has not taken.
  [[nodiscard]] bool engine_is_void() const { return batch_voids_ || leaving_voids_; }
  // A key has expired iff its deadline is not later than the applied log time.
  [[nodiscard]] bool expired(std::int64_t deadline_ms) const {
    return deadline_ms != 0 && is_over(deadline_ms);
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
    return std::exchange(met_overdue_, false);
  }
  [[nodiscard]] bool is_reading() const { return reading_; }
  // What a read takes for the log time.
  [[nodiscard]] base::WallTime log_time_of_read() const {
    return read_clock_ == nullptr ? applied.log_time
                                  : std::max(applied.log_time, read_clock_->log_time());
  }
  // Between the two, writes are only tried (overlay.h).
  struct Observers {
    ReadClock* clock;
    bool is_reading;
    bool notes_changes;
    bool keeps_former;
  };
  [[nodiscard]] Observers begin_trying();
  void end_trying(const Observers& observers);
  [[nodiscard]] bool is_trying() const { return is_trying_; }
  // A version that the key with this hash has not been removed behind. No part of the state: by it
  // a reader knows that an absent key was not there in between.
  [[nodiscard]] std::uint64_t last_removal(std::uint64_t hash) const {
    return removals_[hash % removals_.size()];
  }
  void note_removal(std::uint64_t hash) {
    if (!is_trying_) {
      removals_[hash % removals_.size()] = version_.value();
    }
  }
  // Any key may have been removed by the entry that is being applied.
  void note_removals();
  [[nodiscard]] versioned::KeyPrefix prefix(model::KeyspaceId keyspace) const {
    return keyspaces.prefix(keyspace);
  }

  const model::ShardId shard;
  port::Engine& engine;
  const SessionLimits limits;
  const StateMachineOptions options;
  Extent extent{options};
  AppliedState applied;
  std::uint64_t expired_keys = 0;  // removed since the start; no part of the state
  model::LogIndex stored_index;    // the applied index that the engine holds
  Keyspaces keyspaces;
  Pending pending;
  Pending leaving;      // older than `pending`: what the engine is taking, or refused
  Pending below_trial;  // what is leaving while a trial has its turn (overlay.h); else empty
  std::unique_ptr<port::WriteBatch> batch;
  Past past;
  FormerRows former{batch};
  model::LogIndex flush_copied_for;  // the entry whose flush has its former rows (kept_flush.h)
  Elements elements;
  Gates gates{*this};
  Orphans orphans;
  UnwrittenReplies replies{shard};
  bool rests = false;  // keeps nothing of what is read
  // In a view of the past: whether the entry with this version has changed the stored key behind
  // the view's moment.
  std::function<base::Result<bool>(base::ByteView, std::uint64_t)> is_changed_later;
  // What it says of a key holds when neither `pending` nor `leaving` has the key.
  RecordCache cache;
  AwaitedKeys awaited{keyspaces};
  KeyChanges changes{shard, options.watcher, keyspaces, extent};
  MergeRecord merge;
  Claims claims{shard};
  // Where the building of the expiry index goes on; none: it is whole.
  std::optional<std::string> unindexed;
  // No entry of the expiry index has an earlier deadline.
  std::int64_t deadline_min = std::numeric_limits<std::int64_t>::min();

 private:
  struct IndexChange {
    std::int64_t due_ms = 0;
    const Slot* slot = nullptr;
    bool is_removal = false;
  };

  [[nodiscard]] bool is_over(std::int64_t deadline_ms) const;
  [[nodiscard]] base::Status load_applied();
  [[nodiscard]] base::Status load_configuration();
  [[nodiscard]] base::Status load_bounds();
  [[nodiscard]] base::Status load_unindexed();
  void set_void(bool batch_is, bool leaving_is);
  [[nodiscard]] base::Status load_merge();
  void emit(Slot& slot);
  void emit_index_changes();
  void emit_applied();

  ReadClock* read_clock_ = nullptr;   // of the read that is under way
  mutable bool met_overdue_ = false;  // by it
  bool reading_ = false;
  bool is_trying_ = false;
  std::array<std::uint64_t, 64> removals_{};
  std::uint64_t epoch_ = 0;  // of the engine, at load()
  base::BudgetShare waiting_share_{options.write_behind_budget};
  std::vector<Slot*> order_;
  std::vector<IndexChange> index_changes_;
  model::LogIndex emitted_;  // the applied index in the batch
  std::int64_t first_indexed_ = std::numeric_limits<std::int64_t>::max();
  model::LogIndex version_;
  std::uint32_t serials_given_ = 0;
  std::string record_;
  std::string index_key_;
  std::string applied_key_;
  std::unique_ptr<port::WriteBatch> leaving_batch_;
  model::LogIndex leaving_index_;               // the applied index in it
  bool batch_voids_ = false;                    // `batch` removes all keys that are older than it
  bool leaving_voids_ = false;                  // leaving_batch_ does
  std::unique_ptr<port::EngineWrite> writing_;  // of leaving_batch_; goes before it
};

}  // namespace ostraka::kv
