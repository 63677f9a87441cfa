// A shard's state: what applying its log gives. A pure function of (state, entry) giving writes and
// results.
//
// One StateMachine per shard, on the node's engine. apply() is called with every committed entry in
// index order. What it writes waits in memory, where later commands and reads see it, and goes to
// the engine by many entries at once, in key order, together with the meta record (applied index,
// its term, configuration), so that data and applied index are never seen apart. The log makes
// entries durable, not the engine: results are told before the engine has them. Reads are answered
// from applied state at the current log time. Threads: the shard's reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/shard.h"
#include "port/engine.h"
#include "port/log_store.h"

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::kv {

class ChecksumListener;  // checksum.h
class KeyWatcher;        // key_watcher.h

// Bounds on sessions; part of the replicated semantics, so every replica has the same.
struct SessionLimits {
  std::uint32_t replies_kept_max = 8192;  // per session, beyond: the oldest is forgotten
  // A session without commands expires after this much log time. Shorter: the retries of a node
  // that was cut off end as unknown sooner; longer: replies for dead nodes are kept for longer.
  std::int64_t expiry_ms = 60'000;
  // Beyond, the one that was unused for longest ends. Lower: that may be one with retries to come,
  // which end as unknown; higher: more state on every replica.
  std::uint32_t sessions_max = 4096;
};

// How the shard lies in its engine.
struct StateMachineOptions {
  // Of a shard whose keyspaces are whole: which ones, both ends included, without those that are
  // cut into shards (model/shard.h). Shards that share an engine have disjoint ranges; the same on
  // every replica. A command with an operation elsewhere does nothing and answers wrong_shard.
  model::KeyspaceId keyspace_first = model::KeyspaceId(0);
  model::KeyspaceId keyspace_last = model::KeyspaceId(std::numeric_limits<std::uint32_t>::max());
  // The shard is a piece of one keyspace, and its log says which: it holds nothing before an entry
  // `define_shard` was applied. The two members above do not count.
  bool learns_bounds = false;
  // More than this is handed to the engine at the end of an apply. Large batches cost the engine
  // less per key. One of this size takes three or four milliseconds, on a pool thread; the reactor
  // waits for it when twice as much has come meanwhile. 0 = at once, by the reactor.
  std::size_t write_behind_bytes = std::size_t{1} << 20;
  // What all shards of a node let wait together. Without it, shards under an even load would each
  // reach their bound in the same moment, and the node would stand for all of them.
  base::Budget* write_behind_budget = nullptr;
  // For records that were read or written lately, taken as it is needed; 0 = none. Results do not
  // depend on it. A million records of 256 bytes fit the default.
  std::size_t cache_bytes = std::size_t{320} << 20;
  // What all shards of a node take that from. Null: the shard has it for itself.
  base::Budget* cache_budget = nullptr;
  // For a log with entries missing (store/recovery/salvage.h): a session's commands are executed
  // though earlier ones, or its registration, never came.
  bool tolerates_log_gaps = false;
  // Told which keys apply has changed; outlives the state machine. Null: nobody.
  KeyWatcher* watcher = nullptr;
  // Gets a scan for each consistency check; outlives the state machine. Null: none is made.
  ChecksumListener* checksums = nullptr;
  // The highest cluster version that this program knows. State and entries of a higher one stop it.
  model::ClusterVersion version_known = model::kClusterVersionNewest;
  // Monotonic. With it a step of a walk that is read ends after about two milliseconds and says
  // where to go on, so that nobody has to wait for keys that lie on a slow disk. Walks in entries
  // do not ask: they give the same on every replica.
  std::function<base::Instant()> now = {};
  std::function<base::WallTime()> local_clock = {};  // for kv:expiry_by_local_clock only
};

// Told the results of what was applied. Commands of sessions that live elsewhere are told too; the
// owner filters.
class ApplyListener {
 public:
  ApplyListener() = default;
  ApplyListener(const ApplyListener&) = delete;
  ApplyListener& operator=(const ApplyListener&) = delete;
  virtual ~ApplyListener() = default;
  // A command of an entry has been applied (or had been before: a retry gets the stored results).
  // `results` encoded by codec::ResultWriter. Errors: session_expired, sequence_gap (nothing was
  // done).
  virtual void on_result(model::SessionId session, model::Serial serial,
                         const base::Result<base::ByteView>& results) = 0;
  // Two replicas compare this.
  virtual void on_state_hash(model::LogIndex index, std::uint64_t hash) = 0;
  // The upper part of the shard is a shard of its own from here on. The engine has it as soon as
  // write_out() has succeeded; open it then, not from within. After a crash it is in shards_in(),
  // or is told again.
  virtual void on_split(model::ShardId /*child*/) {}
  // Awaited keys were written, by the numbers that StateMachine::await() gave.
  virtual void on_awaited(const std::vector<std::uint64_t>& /*keys*/) {}
  // This shard is about to take the keys of `right`, which has to be in the engine as it was frozen
  // at `frozen_at` of its log. Errors: busy (it is not: the entry is applied later).
  [[nodiscard]] virtual base::Status prepare_absorb(model::ShardId /*right*/,
                                                    model::LogIndex /*frozen_at*/) {
    return {};
  }
  // It has them: the state machine of `right` has to relinquish_keys() before it does anything
  // else.
  virtual void on_absorbed(model::ShardId /*right*/) {}
  // Whether apply() may say `busy` in the middle of long work, to be called again soon.
  [[nodiscard]] virtual bool allows_yield() const { return false; }
};

// What the engine's checkpoint says about a shard.
struct AppliedState {
  model::LogIndex index;
  model::Term term;
  std::shared_ptr<const model::Configuration> configuration;  // null on an empty engine
  model::LogIndex configuration_index;
  base::WallTime log_time;
  model::ClusterVersion cluster_version = model::kClusterVersionFirst;
};

struct KeyCount;        // key_count.h
class DryRun;           // trial.h
struct UnresolvedTxns;  // unfinished.h

// Of a read: whether it is refused where a transaction has staged writes that may be committed.
enum class IntentCheck : bool { ignored, enforced };

// Reads of keys that did not wait for the engine, and memory in use.
struct CacheStatus {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;  // answered by the engine
  std::size_t bytes = 0;
};

// What time it is for a read. Asked only when there is a deadline to compare with.
class ReadClock {
 public:
  ReadClock() = default;
  ReadClock(const ReadClock&) = delete;
  ReadClock& operator=(const ReadClock&) = delete;
  virtual ~ReadClock() = default;
  // The same at every call within one read.
  [[nodiscard]] virtual base::WallTime log_time() = 0;
};

class StateMachine {
 public:
  StateMachine(model::ShardId shard, port::Engine& engine, SessionLimits limits,
               StateMachineOptions options = {});
  ~StateMachine();
  StateMachine(const StateMachine&) = delete;
  StateMachine& operator=(const StateMachine&) = delete;

  // Reads the meta record. Errors: corruption.
  [[nodiscard]] base::Result<AppliedState> load();

  // Applies consecutive committed entries (applied index + 1 …) and tells their results.
  // `configuration` entries update the stored configuration. Errors: busy (the engine stalls, and
  // what waits for it has reached its bound: call again later, from applied() + 1; what was applied
  // before stays); format_unknown, malformed, io_error, disk_full, corruption stop apply for good,
  // until reload(): the state is then that of the engine.
  [[nodiscard]] base::Status apply(std::span<const port::LogEntry> entries,
                                   ApplyListener& listener);
  // Hands what waits to the engine, which then holds everything up to applied(): before a flush or
  // a snapshot of the engine. Errors: busy, or as apply(); nothing is lost, it goes on waiting.
  [[nodiscard]] base::Status write_out();
  // Nothing is on its way to the engine afterwards: before an ingest, whatever became of it.
  void wait_for_write();
  // What the engine holds.
  [[nodiscard]] model::LogIndex stored() const;

  // Answers an encoded read-only command from applied state. Appends to `results`. Bounded work: a
  // scan, a count and a random_key examine at most a documented number of keys per call and yield a
  // continuation. Errors: io_error while the engine has another epoch than at load(); with a
  // `clock` also too_stale: the read met a key whose time is over by the clock but not by the
  // applied log time. Only the log may end it, else it could come back: apply an entry of at least
  // that log time, then read again.
  [[nodiscard]] base::Status read(base::ByteView encoded_command, std::string& results,
                                  ReadClock* clock = nullptr,
                                  IntentCheck locked = IntentCheck::enforced);

  // What the next entries, with this log time, would do. Errors: busy, while the engine refuses
  // what was applied before: ask again soon; io_error, disk_full, corruption.
  [[nodiscard]] base::Result<std::unique_ptr<DryRun>> begin_dry_run(base::WallTime log_time);

  // Adds live keys of the keyspace to `count`, from `next` up to `end`; `next` becomes where to go
  // on: empty at the end. Returns how many of the `keys_max` that may be examined are used up.
  // Errors: as read().
  [[nodiscard]] base::Result<std::size_t> count_keys(model::KeyspaceId keyspace, std::string& next,
                                                     std::size_t keys_max, KeyCount& count,
                                                     base::ByteView end = {});

  // Blind writes need no reading; a command that needs floating point is resolved by the leader
  // with this value.
  [[nodiscard]] model::LogIndex applied() const;
  [[nodiscard]] model::Term applied_term() const;
  [[nodiscard]] base::WallTime log_time() const;
  [[nodiscard]] std::shared_ptr<const model::Configuration> configuration() const;
  [[nodiscard]] model::LogIndex configuration_index() const;
  // What may be written: an entry or a record of a later format waits until this is high enough.
  [[nodiscard]] model::ClusterVersion cluster_version() const;
  // What the shard holds by its log; none when its keyspaces are whole, or before it was told.
  [[nodiscard]] const std::optional<model::ShardBounds>& bounds() const;
  // Whether the shard is being merged into another one, or was.
  [[nodiscard]] const std::optional<model::ShardFreeze>& freeze() const;
  // The left neighbour on this engine has the keys. What the shard was asked before is still
  // answered from its sessions.
  void relinquish_keys();
  // Says so once more: the neighbour's own word of it may never reach the engine.
  void put_absorbed(port::WriteBatch& batch) const;
  // For how long former values are kept by policy (codec::kRetainByPolicy); 0: not at all.
  [[nodiscard]] std::int64_t history_ms() const;
  [[nodiscard]] bool has_mvcc_history() const;  // by that, or for a reader
  // No key here has a later one.
  [[nodiscard]] std::uint64_t newest_version() const;
  [[nodiscard]] const CacheStatus& cache() const;
  // Removed since the start because their time was over.
  [[nodiscard]] std::uint64_t expired_keys() const;

  // The listener of apply() is told whenever the key was written, until forget(). Returns the
  // number by which it is told; a key that shares it may be meant. Not part of the state: somebody
  // waits.
  [[nodiscard]] std::uint64_t await(model::KeyspaceId keyspace, base::ByteView key);
  void forget(std::uint64_t awaited);

  // Keys whose deadline is at or before the log time `now`, at most `max`, as an encoded command of
  // remove_expired operations; empty when there is nothing to do. The leader proposes it. `read
  // now` lets the leader look ahead of applied log time. Hashes with such fields are among them.
  [[nodiscard]] std::string expired_command(base::WallTime now, std::size_t max);
  // What transactions over shards have left here, by the log time `now`; about `max` of them.
  [[nodiscard]] UnresolvedTxns unresolved_txns(base::WallTime now, std::size_t max) const;
  // Whether a session ends as soon as the log time reaches `now`: in an idle shard only an entry of
  // the leader moves it there.
  [[nodiscard]] bool has_expired_sessions(base::WallTime now) const;
  // No key and no session ends before this log time. For the leader, who looks for expired keys:
  // before its first expired_command() nothing is known.
  [[nodiscard]] base::WallTime idle_until() const;
  // Gives back what can be had again from the engine, to which everything goes first. Until
  // use_memory() reads leave nothing behind: nobody would come by to share it.
  void release_memory();
  void use_memory();
  // Applied, and not handed to the engine yet.
  [[nodiscard]] std::size_t waiting_bytes() const;
  // Called now and then: gives back what other shards need for their records
  // (StateMachineOptions::cache_budget).
  void trim_to_budget();
  // Background work: removes the keys of flushed keyspaces, and up to `max_keys` old entries of the
  // expiry index. True when there is more.
  [[nodiscard]] bool collect_garbage(std::size_t max_keys);

  // Hash over the shard's whole logical state (walks everything; simulation and on-line
  // comparison). The engine must take writes.
  [[nodiscard]] std::uint64_t state_hash();

  // The engine ranges that belong to this shard: for snapshots. Without bounds it has no data;
  // whoever installs a snapshot in it adds ranges_of() the bounds that come with it.
  [[nodiscard]] std::vector<port::FamilyRange> ranges() const;
  // Removes all that the shard has in the engine, at once: a copy that was moved away. What is left
  // is a machine as before its first entry, also for a later copy of the same shard; of one whose
  // keys another shard has, a grave. Errors: busy, io_error, as apply(); everything is there still.
  // `leaves_tombstone`: had_replica() says so from then on, until a snapshot brings another one.
  [[nodiscard]] base::Status erase(bool leaves_tombstone = false);
  // Everything that the shard holds is `successor`'s, at once, with what waits for the engine: it
  // begins here as a shard that was split off does, with these members. Nothing is left of this
  // one, and the object is of no more use. Errors: not_found (it holds nothing that could be handed
  // over); busy, io_error, as apply(): everything is as before, and may be tried again.
  [[nodiscard]] base::Status recover_as(model::ShardId successor,
                                        const std::shared_ptr<const model::Configuration>& members);
  // After an ingest, and when the engine's epoch has risen: everything again from the engine.
  [[nodiscard]] base::Result<AppliedState> reload() { return load(); }

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// The shards that have applied something in this engine, by their records. Errors: io_error,
// corruption.
[[nodiscard]] base::Result<std::vector<model::ShardId>> shards_in(port::Engine& engine);

// A shard that was merged, and whose copy here is gone but for its log: replayed, that would write
// old data over what its neighbour has now. The mark stays until the log is gone as well.
void put_replica_tombstone(port::WriteBatch& batch, model::ShardId shard);
[[nodiscard]] base::Result<bool> has_replica_tombstone(port::Engine& engine, model::ShardId shard);
void remove_replica_tombstone(port::WriteBatch& batch, model::ShardId shard);

[[nodiscard]] base::Result<bool> had_replica(port::Engine& engine, model::ShardId shard);

// What a shard with these bounds has in the engine.
[[nodiscard]] std::vector<port::FamilyRange> ranges_of(model::ShardId shard,
                                                       const model::ShardBounds& bounds);

}  // namespace ostraka::kv
