// What the transactions over shards of one node share. Each is led by the node that its client is
// connected to, and nothing of that is needed to finish it: docs/design/0017-transactions.md.
//
// Threads: one reactor. Destruction calls nobody.
#pragma once

#include "base/time.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "router/sharded/async_calls.h"
#include "router/sharded/sharded_context.h"
#include "router/transaction_layer.h"
#include "txn/buffer/cross_shard_scripts.h"
#include "txn/commit/commit_batcher.h"
#include "txn/commit/prepare_timestamps.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::txn {

// One try of a transaction.
struct TxnAttempt {
  std::string id;
  base::Instant deadline;
  std::set<codec::QualifiedKey> locked = {};  // perhaps, and not released
  // Of one that has sealed keyspaces, too: its name, the shards, and when.
  std::optional<codec::TxnMeta> shard_lock_meta = {};
  std::set<codec::QualifiedKey> shard_locks = {};
  PrepareTimestamps shard_lock_timestamps = {};
  std::int64_t extra_lease_ms = 0;    // grows when it was given up, and goes to the next attempt
  bool has_returned_results = false;  // somebody was told what its writes answer
  bool is_abandoned = false;          // by its client: it need not commit
};

class Coordinator {
 public:
  explicit Coordinator(const router::TransactionHost& host);

  [[nodiscard]] std::shared_ptr<TxnAttempt> begin_attempt(base::Instant deadline);
  [[nodiscard]] std::int64_t log_time_ms() { return meta_shard_.log_time_now().as_milliseconds(); }
  // Of a command that begins to wait now. Clocks that differ change who goes first, nothing else.
  [[nodiscard]] std::int64_t next_priority();
  // Until when, by log time, an attempt that is staged now may commit.
  [[nodiscard]] std::int64_t commit_deadline_ms();
  // A shard has refused a commit at this log time: it may be far ahead of this node.
  void note_log_time(std::int64_t ms) { latest_ms_ = std::max(latest_ms_, ms); }

  // Of the transactions that were finished here.
  [[nodiscard]] codec::Timestamp last_timestamp() const { return last_timestamp_; }

  // Of an attempt that has certainly not committed, or has released what it had staged.
  void release_locks(TxnAttempt& attempt);
  // Tells the keys; then whether all of them have heard. What fails is left to the shards' leaders.
  void resolve(base::ByteView id, std::vector<codec::QualifiedKey> keys,
               codec::Resolution resolution, std::move_only_function<void(bool)> done = {});
  // The same of what has staged something, or has sealed shards.
  void resolve(const codec::TxnMeta& name, std::vector<codec::QualifiedKey> keys,
               codec::Resolution resolution, std::move_only_function<void(bool)> done = {});
  // Tells the keys of a transaction that has committed, and then has the decision forgotten.
  void finish(const codec::TxnMeta& name, std::vector<codec::QualifiedKey> keys,
              codec::Timestamp timestamp, port::Closure done = {});
  // Together with others, a little later.
  void forget(const codec::TxnMeta& name);
  // Of what nobody waits for.
  [[nodiscard]] base::Instant background_deadline();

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
  void forget_now();

  router::NodeRouter& meta_shard_;
  const std::uint64_t process_;  // new with each start
  std::uint64_t attempts_ = 0;
  std::int64_t latest_ms_ = 0;
  std::int64_t last_priority_ = 0;
  codec::Timestamp last_timestamp_ = 0;
  std::vector<codec::TxnMeta> to_forget_;
};

}  // namespace ostraka::txn
