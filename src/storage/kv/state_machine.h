// The replicated state machine of a shard: a pure function from (state, entry) to writes and
// results. All shards of a node share its storage engine.
//
// apply() receives every committed entry in index order. Its writes are buffered in memory, where
// later commands and reads see them, and reach the engine in atomic batches that include the
// applied index, term and configuration. The log provides durability, so results are reported
// before the engine has the writes. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/shard.h"
#include "port/engine.h"
#include "port/log_store.h"
#include "storage/kv/state_machine_options.h"

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::kv {

class Evictor;        // evictor.h
class SharedStorage;  // shared_storage.h

// Receives the results of apply, including those of other nodes' sessions; the owner filters them.
class ApplyListener {
 public:
  ApplyListener() = default;
  ApplyListener(const ApplyListener&) = delete;
  ApplyListener& operator=(const ApplyListener&) = delete;
  virtual ~ApplyListener() = default;
  // A command was applied, or a retry got its stored results. codec::ResultWriter encodes
  // `results`. Errors: session_expired, sequence_gap (nothing was executed).
  virtual void on_result(model::SessionId session, model::Serial serial,
                         const base::Result<base::ByteView>& results) = 0;
  // The hash is compared between replicas.
  virtual void on_state_hash(model::LogIndex index, std::uint64_t hash) = 0;
  // The upper part of the range was split off. Open the child after write_out() has succeeded, not
  // from this callback. After a crash, shards_in() lists the child or this call is repeated.
  virtual void on_split(model::ShardId /*child*/) {}
  // Awaited keys were written. `keys` holds identifiers from StateMachine::await().
  virtual void on_awaited(const std::vector<std::uint64_t>& /*keys*/) {}
  // This shard is about to absorb `right`, which must be in the engine as frozen at its log index
  // `frozen_at`. Errors: busy (not yet; the entry is applied later).
  [[nodiscard]] virtual base::Status prepare_absorb(model::ShardId /*right*/,
                                                    model::LogIndex /*frozen_at*/) {
    return {};
  }
  // The merge is applied. The next call on the state machine of `right` must be relinquish_keys().
  virtual void on_absorbed(model::ShardId /*right*/) {}
  // Whether apply() may interrupt long work with `busy`, to be called again soon.
  [[nodiscard]] virtual bool allows_yield() const { return false; }
};

// A shard's applied position and metadata, as stored in the engine.
struct AppliedState {
  model::LogIndex index;
  model::Term term;
  std::shared_ptr<const model::Configuration> configuration;  // null on an empty engine
  model::LogIndex configuration_index;
  base::WallTime log_time;
  model::ClusterVersion cluster_version = model::kClusterVersionFirst;
};

struct KeyCount;        // key_count.h
class DryRun;           // dry_run.h
struct UnresolvedTxns;  // unresolved_txns.h

// Whether a read is refused when it meets a write intent, which may already be committed.
enum class IntentCheck : bool { ignored, enforced };

// Statistics of the record cache.
struct CacheStatus {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;  // answered by the engine
  std::size_t bytes = 0;
};

// The current time for a read. Consulted only when there is an expiry to compare.
class ReadClock {
 public:
  ReadClock() = default;
  ReadClock(const ReadClock&) = delete;
  ReadClock& operator=(const ReadClock&) = delete;
  virtual ~ReadClock() = default;
  // Returns the same value throughout one read.
  [[nodiscard]] virtual base::WallTime log_time() = 0;
};

class StateMachine {
 public:
  StateMachine(model::ShardId shard, port::Engine& engine, SessionLimits limits,
               StateMachineOptions options = {});
  ~StateMachine();
  StateMachine(const StateMachine&) = delete;
  StateMachine& operator=(const StateMachine&) = delete;

  // Loads the state from the engine. Errors: corruption.
  [[nodiscard]] base::Result<AppliedState> load();

  // Applies consecutive committed entries, starting at applied() + 1, and reports their results.
  // Errors: busy (the engine stalls and the write buffer is full, or long work takes another turn,
  // see apply/long_work.h; progress is kept, so retry later from applied() + 1). format_unknown,
  // malformed, io_error, disk_full and corruption stop apply until reload() and reset the state to
  // what the engine holds. With shared storage also the errors of tables::TableCache::read(), after
  // which applied() + 1 can be retried as after busy.
  [[nodiscard]] base::Status apply(std::span<const port::LogEntry> entries,
                                   ApplyListener& listener);
  // Reads what apply() would read for these entries, without effect. In memory-only mode
  // (port/cold_read.h) the engine thereby records the data that must be fetched first. Errors:
  // only those of an object store.
  base::Status prefetch(std::span<const port::LogEntry> entries);
  base::Status prefetch(base::ByteView command);
  // Writes everything up to applied() to the engine, as a checkpoint or an engine snapshot
  // requires. Errors: busy, or as apply(); the writes then stay buffered.
  [[nodiscard]] base::Status write_out();
  // Waits until no engine write is in flight, ignoring its outcome. Call before an ingest.
  void wait_for_write();
  // The applied index that the engine holds.
  [[nodiscard]] model::LogIndex stored() const;

  // Executes an encoded read-only command on applied state and appends to `results`. A scan, count
  // or random_key examines a bounded number of keys and returns a continuation. Errors: io_error if
  // the engine's epoch differs from that at load(); too_stale if a key has expired by `clock` but
  // not by the applied log time. Only the log may expire a key, or the key could reappear: apply an
  // entry with at least that log time, then read again. In memory-only mode also not_in_memory.
  [[nodiscard]] base::Status read(base::ByteView encoded_command, std::string& results,
                                  ReadClock* clock = nullptr,
                                  IntentCheck locked = IntentCheck::enforced);

  // Begins a dry run of the next entries at this log time. Errors: busy (the engine refuses earlier
  // writes; retry soon), io_error, disk_full, corruption.
  [[nodiscard]] base::Result<std::unique_ptr<DryRun>> begin_dry_run(base::WallTime log_time);

  // Adds the live keys from `next` up to `end` to `count`, and sets `next` to the resume position
  // (empty at the end). Returns how much of the budget `keys_max` was used. Errors: as read().
  [[nodiscard]] base::Result<std::size_t> count_keys(model::KeyspaceId keyspace, std::string& next,
                                                     std::size_t keys_max, KeyCount& count,
                                                     base::ByteView end = {});

  [[nodiscard]] port::Engine& engine() const;
  [[nodiscard]] SharedStorage* shared_storage() const;  // null with local storage
  // The leader has changed while entries were not applied; see KeyWatcher::on_events_missed().
  void note_interrupted_events();
  // Whether a command that takes many turns has advanced within the last second. Any thread.
  [[nodiscard]] bool is_executing_long_command() const;
  [[nodiscard]] model::LogIndex applied() const;
  [[nodiscard]] model::Term applied_term() const;
  [[nodiscard]] base::WallTime log_time() const;
  [[nodiscard]] std::shared_ptr<const model::Configuration> configuration() const;
  [[nodiscard]] model::LogIndex configuration_index() const;
  // Entries and records of a newer format must not be written until this is high enough.
  [[nodiscard]] model::ClusterVersion cluster_version() const;
  // The shard's key range. None for unsharded keyspaces, and before `define_shard`.
  [[nodiscard]] const std::optional<model::ShardBounds>& bounds() const;
  // The state of a log-only replica: it has no bounds, and applies only configurations.
  [[nodiscard]] bool is_log_only() const;
  // Set while the shard is frozen for a merge, and after it was absorbed.
  [[nodiscard]] const std::optional<model::ShardFreeze>& freeze() const;
  // The epoch of the migration that has left the keyspace's fence leaving, closed or filling.
  [[nodiscard]] std::optional<std::uint64_t> fenced_by(model::KeyspaceId keyspace) const;
  // The left neighbour on this engine now owns the keys. Sessions still answer retries.
  void relinquish_keys();
  // Writes the absorbed flag again, because the neighbour's write may never reach the engine.
  void put_absorbed(port::WriteBatch& batch) const;
  // The MVCC retention set by policy (codec::kRetainByPolicy); 0: none.
  [[nodiscard]] std::int64_t history_ms() const;
  [[nodiscard]] bool has_mvcc_history() const;  // by policy or for a reader
  // The retention of the keyspace's change stream in this shard; 0: no stream.
  [[nodiscard]] std::int64_t changes_ms(model::KeyspaceId keyspace) const;
  // An upper bound on the versions of the shard's keys.
  [[nodiscard]] std::uint64_t newest_version() const;
  [[nodiscard]] const CacheStatus& cache() const;
  // The number of expired keys removed since startup.
  [[nodiscard]] std::uint64_t expired_keys() const;
  // The size limits of the shard's databases.
  [[nodiscard]] Evictor& evictor() const;

  // For blocking commands: reports every write of the key to the apply listener until forget().
  // Returns the identifier used in on_awaited(), which other keys may share. Not replicated.
  [[nodiscard]] std::uint64_t await(model::KeyspaceId keyspace, base::ByteView key);
  void forget(std::uint64_t awaited);

  // Returns a command, for the leader to propose, with up to `max` remove_expired operations for
  // keys and hash fields that are due at log time `now`; empty if there are none. `now` may be
  // ahead of the applied log time.
  [[nodiscard]] std::string expired_command(base::WallTime now, std::size_t max);
  // The work for transaction recovery at log time `now`; about `max` transactions at most.
  [[nodiscard]] UnresolvedTxns unresolved_txns(base::WallTime now, std::size_t max) const;
  // Whether a session is due to expire at `now`. In an idle shard, the leader must then propose an
  // entry to advance the log time.
  [[nodiscard]] bool has_expired_sessions(base::WallTime now) const;
  // No key or session expires before this log time. Unknown until the first expired_command().
  [[nodiscard]] base::WallTime idle_until() const;
  // Writes out the buffers and frees the caches. Until use_memory(), reads do not fill the caches,
  // because no trim_to_budget() would return that memory.
  void release_memory();
  void use_memory();
  // Bytes that are applied but not yet handed to the engine.
  [[nodiscard]] std::size_t waiting_bytes() const;
  // Call periodically: frees cache memory that other shards need (see cache_budget).
  void trim_to_budget();
  // One step of garbage collection (state/maintenance.h), which examines up to `max_keys` entries
  // of the expiry index. Returns true if more work remains.
  [[nodiscard]] bool collect_garbage(std::size_t max_keys, bool leads = true);

  // A hash of the shard's entire logical state, for comparing replicas. Scans everything, and
  // requires that the engine accepts writes.
  [[nodiscard]] std::uint64_t state_hash();

  // The engine's estimate for the keys of one unsharded database.
  [[nodiscard]] std::uint64_t approximate_bytes(model::KeyspaceId keyspace);
  // The engine ranges that a snapshot covers. A shard without bounds has no data ranges, so the
  // installer of a snapshot must add ranges_of() for the snapshot's bounds.
  [[nodiscard]] std::vector<port::FamilyRange> ranges() const;
  // Atomically deletes this replica's data. The state machine is then as before its first entry,
  // and so is a later replica of the shard; an absorbed shard leaves a replica tombstone. With
  // `leaves_tombstone`, had_replica() is true until a snapshot installs a new replica. Errors:
  // busy, io_error, or as apply(); nothing is deleted then.
  [[nodiscard]] base::Status erase(bool leaves_tombstone = false);
  // Atomically deletes everything except the applied position and the configuration, which makes
  // the state log-only. Errors: as erase().
  [[nodiscard]] base::Status become_log_only();

  // Unsafe recovery: atomically hands all data, including buffered writes, to `successor`, which
  // starts like the child of a split with these members. This object is unusable afterwards.
  // Errors: not_found (nothing to hand over); busy, io_error, or as apply() (nothing changed; may
  // be retried).
  [[nodiscard]] base::Status recover_as(model::ShardId successor,
                                        const std::shared_ptr<const model::Configuration>& members);
  // Call after an ingest, and when the engine's epoch has risen.
  [[nodiscard]] base::Result<AppliedState> reload() { return load(); }

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// The shards that have applied state in this engine. Errors: io_error, corruption.
[[nodiscard]] base::Result<std::vector<model::ShardId>> shards_in(port::Engine& engine);

// A replica tombstone marks a merged shard whose local data is deleted but whose log remains.
// Replaying that log would overwrite the neighbour's newer data. The tombstone stays until the log
// is deleted.
void put_replica_tombstone(port::WriteBatch& batch, model::ShardId shard);
[[nodiscard]] base::Result<bool> has_replica_tombstone(port::Engine& engine, model::ShardId shard);
void remove_replica_tombstone(port::WriteBatch& batch, model::ShardId shard);

[[nodiscard]] base::Result<bool> had_replica(port::Engine& engine, model::ShardId shard);

// The engine ranges of the applied position and the configuration: all that a log-only replica has.
[[nodiscard]] std::vector<port::FamilyRange> log_only_ranges(model::ShardId shard);
// The engine ranges of a shard with these bounds.
[[nodiscard]] std::vector<port::FamilyRange> ranges_of(model::ShardId shard,
                                                       const model::ShardBounds& bounds);

}  // namespace ostraka::kv
