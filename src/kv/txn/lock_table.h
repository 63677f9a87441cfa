// What transactions over shards have in one shard: for each key those that claim it, the oldest
// first, with what the first has staged; and the decisions that were taken here.
//
// All of it is in memory, so that a shard without claims pays one comparison. The engine gets what
// has changed when it gets the keys: a claim that comes and goes between two batches never reaches
// it. Format: docs/formats/state.md. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"
#include "kv/txn/lock_rows.h"
#include "model/ids.h"
#include "port/engine.h"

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

// The identifier of a transaction: one byte too long for a string without an allocation.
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
  std::int64_t since = 0;         // its rank in the queue: the lower, the older
  std::int64_t heartbeat_ms = 0;  // log time from which its lease counts
  // From here on: of one that is staged. It ends only by the decision.
  base::Buffer name = {};                // codec::TxnMeta; the keys of a stage share it
  std::uint64_t version = 0;             // of the entry that staged it
  std::string writes = {};               // a command; empty when the key was only read
  std::uint64_t result_value_bytes = 0;  // of the value that they leave, which may be far more
  codec::Timestamp timestamp = 0;        // of the stage: that of the transaction is not earlier
  std::string keys = {};  // of a witness: all that the transaction has, for its record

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
  std::string keys = {};           // where it has staged something (codec::append_qualified_key)
  codec::Timestamp timestamp = 0;  // of a commit
};

// How many plain commands were turned away, and at which count it last happened to a key. By it a
// command knows whether an earlier one of its connection may be among them. Keys share counts.
class LockConflicts {
 public:
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] std::uint64_t last_of(base::ByteView key) const;
  // One more; returns its count.
  std::uint64_t add();
  void note(base::ByteView key, std::uint64_t count);
  // Of a command whose keys are not known.
  void note_all(std::uint64_t count);

 private:
  friend class LockTable;
  static constexpr std::size_t kGroups = 256;

  std::uint64_t count_ = 0;
  std::vector<std::uint64_t> last_;  // kGroups of them, or none before the first refusal
  bool is_dirty_ = false;
};

class LockTable {
 public:
  explicit LockTable(model::ShardId shard) : shard_(shard) {}

  [[nodiscard]] bool has_locks() const { return !queues_.empty() || shard_lock_.has_value(); }
  // Null: nobody claims it.
  [[nodiscard]] const LockQueue* find(base::ByteView key) const;
  [[nodiscard]] bool is_prepared(base::ByteView key) const;
  // Lets `change` do what it likes with the queue of the key, which may be empty before and after.
  template <typename Change>
  void edit(base::ByteView key, const Change& change) {
    auto& row = queues_.find_or_add(key);
    change(row.value);
    after_change(row);
  }
  // Out of its queue; none: it is not there.
  std::optional<KeyLock> take(base::ByteView key, base::ByteView id);
  // By key.
  [[nodiscard]] const LockRows<LockQueue>& queues() const { return queues_; }

  // The claim of all keys.
  [[nodiscard]] const std::optional<KeyLock>& shard_lock() const { return shard_lock_; }
  // Rare enough to go into the batch at once.
  void set_shard_lock(port::WriteBatch& batch, std::optional<KeyLock> shard_lock);

  [[nodiscard]] const TxnRecord* find_txn_record(base::ByteView id) const;
  void decide(base::ByteView id, TxnRecord decision);
  void forget(base::ByteView id);
  // By identifier; that of a witness has the key behind it.
  [[nodiscard]] const LockRows<TxnRecord>& txn_records() const { return txn_records_; }

  // The same on every replica.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Whether there is anything that was not there at the last call.
  [[nodiscard]] bool take_changed() { return std::exchange(has_changes_, false); }

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load(port::Engine& engine);
  // Takes what a frozen neighbour has in the engine. Errors: as load().
  [[nodiscard]] base::Status adopt(port::Engine& engine, model::ShardId from);
  // Claims of the keys that `moves`, and decisions anchored at them, are the other shard's: in the
  // batch at once, and gone from here with the next emit().
  void hand_over(port::WriteBatch& batch, model::ShardId to,
                 const std::function<bool(base::ByteView)>& moves);
  // All of them, and nothing changes here.
  void copy_to(port::WriteBatch& batch, model::ShardId to) const;
  void emit(port::WriteBatch& batch);
  // Everything, as the engine gets it, for the hash of the state.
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
  std::vector<std::string> removed_;  // rows that the engine has
  std::size_t bytes_ = 0;
  bool is_dirty_ = false;
  bool has_changes_ = false;
};

}  // namespace ostraka::kv
