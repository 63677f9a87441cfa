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
class ClaimId {
 public:
  ClaimId() = default;
  explicit ClaimId(base::ByteView id) { id.copy(bytes_.data(), bytes_.size()); }

  [[nodiscard]] base::ByteView view() const { return {bytes_.data(), bytes_.size()}; }
  friend bool operator==(const ClaimId& a, base::ByteView b) { return a.view() == b; }

 private:
  std::array<char, codec::kTransactionIdBytes> bytes_ = {};
};

struct KeyClaim {
  ClaimId id;
  bool is_passing = false;
  std::int64_t since = 0;     // its rank in the queue: the lower, the older
  std::int64_t heard_ms = 0;  // log time from which its lease counts
  // From here on: of one that is staged. It ends only by the decision.
  base::Buffer name = {};        // codec::TransactionName; the keys of a stage share it
  std::uint64_t version = 0;     // of the entry that staged it
  std::string writes = {};       // a command; empty when the key was only read
  std::uint64_t made_bytes = 0;  // of the value that they leave, which may be far more
  codec::Moment moment = 0;      // of the stage: that of the transaction is not earlier
  std::string keys = {};         // of a witness: all that the transaction has, for its record

  [[nodiscard]] bool is_staged() const { return !name.empty(); }
};

using ClaimQueue = std::vector<KeyClaim>;

[[nodiscard]] auto find_claim(auto& queue, base::ByteView id) {
  return std::ranges::find_if(queue, [id](const KeyClaim& claim) { return claim.id == id; });
}

struct Decision {
  std::string name;
  bool is_committed = false;
  std::int64_t taken_ms = 0;
  std::string keys = {};     // where it has staged something (codec::append_key_name)
  codec::Moment moment = 0;  // of a commit
};

// How many plain commands were turned away, and at which count it last happened to a key. By it a
// command knows whether an earlier one of its connection may be among them. Keys share counts.
class Refusals {
 public:
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] std::uint64_t last_of(base::ByteView key) const;
  // One more; returns its count.
  std::uint64_t add();
  void note(base::ByteView key, std::uint64_t count);
  // Of a command whose keys are not known.
  void note_all(std::uint64_t count);

 private:
  friend class Claims;
  static constexpr std::size_t kGroups = 256;

  std::uint64_t count_ = 0;
  std::vector<std::uint64_t> last_;  // kGroups of them, or none before the first refusal
  bool is_dirty_ = false;
};

class Claims {
 public:
  explicit Claims(model::ShardId shard) : shard_(shard) {}

  [[nodiscard]] bool has_claims() const { return !queues_.empty() || seal_.has_value(); }
  // Null: nobody claims it.
  [[nodiscard]] const ClaimQueue* find(base::ByteView key) const;
  [[nodiscard]] bool is_staged(base::ByteView key) const;
  // Lets `change` do what it likes with the queue of the key, which may be empty before and after.
  template <typename Change>
  void edit(base::ByteView key, const Change& change) {
    auto& row = queues_.find_or_add(key);
    change(row.value);
    after_change(row);
  }
  // Out of its queue; none: it is not there.
  std::optional<KeyClaim> take(base::ByteView key, base::ByteView id);
  // By key.
  [[nodiscard]] const ClaimRows<ClaimQueue>& queues() const { return queues_; }

  // The claim of all keys.
  [[nodiscard]] const std::optional<KeyClaim>& seal() const { return seal_; }
  // Rare enough to go into the batch at once.
  void set_seal(port::WriteBatch& batch, std::optional<KeyClaim> seal);

  [[nodiscard]] const Decision* find_decision(base::ByteView id) const;
  void decide(base::ByteView id, Decision decision);
  void forget(base::ByteView id);
  // By identifier; that of a witness has the key behind it.
  [[nodiscard]] const ClaimRows<Decision>& decisions() const { return decisions_; }

  // The same on every replica.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Whether there is anything that was not there at the last call.
  [[nodiscard]] bool take_news() { return std::exchange(has_news_, false); }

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

  Refusals refusals;

 private:
  [[nodiscard]] base::Status read_rows(port::Engine& engine, model::ShardId from);
  template <typename Row>
  void note_changed(Row& row);
  template <typename Value>
  void erase(ClaimRows<Value>& rows, typename ClaimRows<Value>::Row& row);
  void after_change(ClaimRows<ClaimQueue>::Row& row);
  [[nodiscard]] std::string encode_refusals() const;

  const model::ShardId shard_;
  ClaimRows<ClaimQueue> queues_;
  ClaimRows<Decision> decisions_;
  std::optional<KeyClaim> seal_;
  std::vector<std::string> removed_;  // rows that the engine has
  std::size_t bytes_ = 0;
  bool is_dirty_ = false;
  bool has_news_ = false;
};

}  // namespace ostraka::kv
