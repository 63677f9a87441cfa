// The transaction coordinator: state shared by the cross-shard transactions of one node, and the
// background resolution of their locks and write intents. The client's node coordinates a
// transaction, but recovery needs none of its state (docs/design/0017).
//
// Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "base/time.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "model/cluster_version.h"
#include "port/task/task_group.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/router/sharded/sharded_context.h"
#include "routing/router/transaction_layer.h"
#include "routing/txn/buffer/cross_shard_scripts.h"
#include "routing/txn/commit/commit_batcher.h"
#include "routing/txn/commit/prepare_timestamps.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::txn {

// One attempt of a transaction. A retry is a new attempt with a new identifier.
struct TxnAttempt {
  std::string id;
  base::Instant deadline;
  std::set<codec::QualifiedKey> locked = {};  // keys that may be locked and are not yet released
  // If the attempt takes shard locks: its metadata, the locked shards and their lock timestamps.
  std::optional<codec::TxnMeta> shard_lock_meta = {};
  std::set<codec::QualifiedKey> shard_locks = {};
  PrepareTimestamps shard_lock_timestamps = {};
  std::int64_t extra_lease_ms = 0;    // grows after an abort by recovery; the retry inherits it
  bool has_returned_results = false;  // the caller has already seen the results of its writes
  bool is_abandoned = false;          // the client has gone, so it need not commit
  // Called when the write intents of its commit are resolved. The commit takes it, if it has any.
  port::Closure on_resolved = nullptr;
};

class Coordinator {
 public:
  explicit Coordinator(const router::TransactionHost& host);

  [[nodiscard]] std::shared_ptr<TxnAttempt> begin_attempt(base::Instant deadline);
  [[nodiscard]] std::int64_t log_time_ms() { return meta_shard_.log_time_now().as_milliseconds(); }
  [[nodiscard]] bool has_version(model::ClusterVersion version);
  // The priority of a command that starts waiting now. Clock skew affects only fairness.
  [[nodiscard]] std::int64_t next_priority();
  // The log time by which an attempt that prepares now must commit.
  [[nodiscard]] std::int64_t commit_deadline_ms();
  // A shard has refused a commit at this log time, which may be far ahead of this node's clock.
  void note_log_time(std::int64_t ms) { latest_ms_ = std::max(latest_ms_, ms); }

  // The latest commit timestamp of the transactions finished on this node.
  [[nodiscard]] codec::Timestamp last_timestamp() const { return last_timestamp_; }

  // The attempt must be certain not to commit, or its write intents must be excluded from `locked`.
  void release_locks(TxnAttempt& attempt);
  // Sends the resolution to the keys. `done` reports whether all have acknowledged it. Recovery
  // handles the keys that have not.
  void resolve(base::ByteView id, std::vector<codec::QualifiedKey> keys,
               codec::Resolution resolution, std::move_only_function<void(bool)> done = {});
  // The same for a transaction with write intents or shard locks.
  void resolve(const codec::TxnMeta& name, std::vector<codec::QualifiedKey> keys,
               codec::Resolution resolution, std::move_only_function<void(bool)> done = {});
  // Resolves the keys of a committed transaction, and then removes its record.
  void finish(const codec::TxnMeta& name, std::vector<codec::QualifiedKey> keys,
              codec::Timestamp timestamp, port::Closure done = {});
  // Removes the transaction record after a short delay, batched with other records.
  void forget(const codec::TxnMeta& name);
  void forget_now();
  // The deadline for requests that no client waits for.
  [[nodiscard]] base::Instant background_deadline();
  // Its tasks outlive an abandoned command, so that they release their locks. See waits.h.
  [[nodiscard]] port::TaskGroup& tasks() { return tasks_; }

  router::ShardedContext& context;
  router::ShardAccess& shards;
  router::AsyncCalls& async_calls;
  CrossShardScripts scripts{context, async_calls};
  CommitBatcher batcher{*this};

 private:
  enum class LockScope : std::uint8_t { keys, shards };

  // Ends one lock for each of `keys`. `who` is the identifier for key locks, and the encoded name
  // for shard locks.
  void send_resolution(LockScope scope, codec::Resolution resolution, std::string who,
                       std::vector<codec::QualifiedKey> keys,
                       std::move_only_function<void(bool)> done);

  router::NodeRouter& meta_shard_;
  const std::uint64_t process_;  // differs after every restart
  std::uint64_t attempts_ = 0;
  std::int64_t latest_ms_ = 0;
  std::int64_t last_priority_ = 0;
  codec::Timestamp last_timestamp_ = 0;
  std::vector<codec::TxnMeta> to_forget_;
  std::uint64_t forget_rounds_ = 0;
  port::TaskGroup tasks_{context.executor};
};

}  // namespace ostraka::txn
