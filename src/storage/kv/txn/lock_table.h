// The state of cross-shard transactions in one shard: a queue of locks per key, oldest first, whose
// first lock may carry a write intent; the shard lock; and the transaction records.
//
// Everything is in memory, so a shard without locks pays one comparison per command. Changes reach
// the engine with the write buffer's batch, so a lock that is acquired and released between two
// batches is never written. Format: docs/formats/state.md. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"
#include "model/ids.h"
#include "port/engine.h"
#include "storage/kv/txn/lock_rows.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

// A transaction ID, stored inline because it is one byte too long for the small-string buffer.
class LockOwnerId {
 public:
  LockOwnerId() = default;
  explicit LockOwnerId(base::ByteView id) { id.copy(bytes_.data(), bytes_.size()); }

  [[nodiscard]] base::ByteView view() const { return {bytes_.data(), bytes_.size()}; }
  friend bool operator==(const LockOwnerId& a, base::ByteView b) { return a.view() == b; }

 private:
  std::array<char, codec::kTransactionIdBytes> bytes_ = {};
};

struct KeyLock {
  LockOwnerId id;
  bool is_non_blocking = false;
  std::int64_t since = 0;         // rank in the queue; lower is older
  std::int64_t heartbeat_ms = 0;  // log time at which the lease was last renewed
  // The fields below are set once the lock is prepared. Only the transaction's outcome releases it
  // then.
  base::Buffer name = {};                // codec::TxnMeta, shared by the keys of one prepare step
  std::uint64_t version = 0;             // of the entry that prepared it
  std::string writes = {};               // the write intent, as a command; empty if only read
  std::uint64_t result_value_bytes = 0;  // size of the resulting value; may exceed `writes`
  codec::Timestamp timestamp = 0;        // of the prepare; the commit is not earlier
  std::string keys = {};  // on a participant key: all keys, for the transaction record

  [[nodiscard]] bool is_prepared() const { return !name.empty(); }
};

using LockQueue = std::vector<KeyLock>;

[[nodiscard]] auto find_lock(auto& queue, base::ByteView id) {
  return std::ranges::find_if(queue, [id](const KeyLock& lock) { return lock.id == id; });
}

struct TxnRecord {
  std::string name;
  bool is_committed = false;
  std::int64_t taken_ms = 0;
  std::string keys = {};           // the prepared keys (codec::append_qualified_key)
  codec::Timestamp timestamp = 0;  // the commit timestamp
};

// Counts the plain commands refused for lock conflicts, and stores the count at each key group's
// last refusal. A pipelined command uses this to detect that an earlier command of its connection
// may have been refused.
class LockConflicts {
 public:
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] std::uint64_t last_of(base::ByteView key) const;
  // Counts one refusal and returns the new count.
  std::uint64_t add();
  void note(base::ByteView key, std::uint64_t count);
  // For a command whose keys are unknown.
  void note_all(std::uint64_t count);

 private:
  friend class LockTable;
  static constexpr std::size_t kGroups = 256;

  std::uint64_t count_ = 0;
  std::vector<std::uint64_t> last_;  // kGroups entries; empty before the first refusal
  bool is_dirty_ = false;
};

class LockTable {
 public:
  explicit LockTable(model::ShardId shard) : shard_(shard) {}

  [[nodiscard]] bool has_locks() const { return !queues_.empty() || shard_lock_.has_value(); }
  // Null if the key has no locks.
  [[nodiscard]] const LockQueue* find(base::ByteView key) const;
  [[nodiscard]] bool is_prepared(base::ByteView key) const;
  // Calls `change` on the key's queue, which may be empty before and after.
  template <typename Change>
  void edit(base::ByteView key, const Change& change) {
    auto& row = queues_.find_or_add(key);
    change(row.value);
    after_change(row);
  }
  // Removes and returns the transaction's lock on the key, if any.
  std::optional<KeyLock> take(base::ByteView key, base::ByteView id);
  // By key.
  [[nodiscard]] const LockRows<LockQueue>& queues() const { return queues_; }

  // The exclusive lock on the entire shard.
  [[nodiscard]] const std::optional<KeyLock>& shard_lock() const { return shard_lock_; }
  // Writes to the batch immediately, because shard locks are rare.
  void set_shard_lock(port::WriteBatch& batch, std::optional<KeyLock> shard_lock);

  [[nodiscard]] const TxnRecord* find_txn_record(base::ByteView id) const;
  void decide(base::ByteView id, TxnRecord decision);
  void forget(base::ByteView id);
  // By transaction ID. For a parallel commit, the participant key follows the ID.
  [[nodiscard]] const LockRows<TxnRecord>& txn_records() const { return txn_records_; }

  // The accounted size, which is equal on all replicas.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Whether anything was added since the last call.
  [[nodiscard]] bool take_changed() { return std::exchange(has_changes_, false); }

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load(port::Engine& engine);
  // Loads the state of a frozen neighbour from the engine, for a merge. Errors: as load().
  [[nodiscard]] base::Status adopt(port::Engine& engine, model::ShardId from);
  // For a split: gives shard `to` the locks and transaction records of the keys that `moves`
  // selects. They are added to the batch at once, and deleted here by the next emit().
  void hand_over(port::WriteBatch& batch, model::ShardId to,
                 const std::function<bool(base::ByteView)>& moves);
  // Copies everything to shard `to` and leaves this table unchanged.
  void copy_to(port::WriteBatch& batch, model::ShardId to) const;
  void emit(port::WriteBatch& batch);
  // Visits all rows in their stored form, for the state hash.
  void visit_rows(const std::function<void(base::ByteView key, base::ByteView value)>& visit) const;

  LockConflicts refusals;

 private:
  [[nodiscard]] base::Status read_rows(port::Engine& engine, model::ShardId from);
  template <typename Row>
  void note_changed(Row& row);
  template <typename Value>
  void erase(LockRows<Value>& rows, typename LockRows<Value>::Row& row);
  void after_change(LockRows<LockQueue>::Row& row);
  [[nodiscard]] std::string encode_lock_conflicts() const;

  const model::ShardId shard_;
  LockRows<LockQueue> queues_;
  LockRows<TxnRecord> txn_records_;
  std::optional<KeyLock> shard_lock_;
  std::vector<std::string> removed_;  // stored rows to delete
  std::size_t bytes_ = 0;
  bool is_dirty_ = false;
  bool has_changes_ = false;
};

}  // namespace ostraka::kv
