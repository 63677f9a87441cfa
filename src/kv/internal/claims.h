// What transactions over shards have in one shard: for each key those that claim it, the oldest
// first, with what the first has staged; and the decisions that were taken here.
//
// All of it is in memory, so that a shard without claims pays one comparison. The engine gets what
// has changed when it gets the keys: a claim that comes and goes between two batches never reaches
// it. Format: docs/formats/state.md. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/past.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

struct KeyClaim {
  std::string id;
  bool is_passing = false;
  std::int64_t since = 0;     // its rank in the queue: the lower, the older
  std::int64_t heard_ms = 0;  // log time from which its lease counts
  // From here on: of one that is staged. It ends only by the decision.
  std::string name = {};         // codec::TransactionName
  std::uint64_t version = 0;     // of the entry that staged it
  std::string writes = {};       // a command; empty when the key was only read
  std::uint64_t made_bytes = 0;  // of the value that they leave, which may be far more
  codec::Moment moment = 0;      // of the stage: that of the transaction is not earlier
  std::string keys = {};         // of a witness: all that the transaction has, for its record

  [[nodiscard]] bool is_staged() const { return !name.empty(); }
};

using ClaimQueue = std::vector<KeyClaim>;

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
  template <typename Value>
  struct Row {
    Value value = {};
    std::size_t bytes = 0;
    bool is_dirty = false;
    bool is_stored = false;  // or will be, with the batch
  };
  template <typename Value>
  using Rows = std::map<std::string, Row<Value>, std::less<>>;

  explicit Claims(model::ShardId shard) : shard_(shard) {}

  [[nodiscard]] bool has_claims() const { return !queues_.empty() || seal_.has_value(); }
  // Null: nobody claims it.
  [[nodiscard]] const ClaimQueue* find(base::ByteView key) const;
  [[nodiscard]] bool is_staged(base::ByteView key) const;
  // Lets `change` do what it likes with the queue of the key, which may be empty before and after.
  void edit(base::ByteView key, const std::function<void(ClaimQueue&)>& change);
  // Out of its queue; none: it is not there.
  std::optional<KeyClaim> take(base::ByteView key, base::ByteView id);
  // By key.
  [[nodiscard]] const Rows<ClaimQueue>& queues() const { return queues_; }

  // The claim of all keys.
  [[nodiscard]] const std::optional<KeyClaim>& seal() const { return seal_; }
  // Rare enough to go into the batch at once.
  void set_seal(port::WriteBatch& batch, std::optional<KeyClaim> seal);

  [[nodiscard]] const Decision* find_decision(base::ByteView id) const;
  void decide(base::ByteView id, Decision decision);
  void forget(base::ByteView id);
  // By identifier; that of a witness has the key behind it.
  [[nodiscard]] const Rows<Decision>& decisions() const { return decisions_; }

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
  // Of the keys with one hash. Most searches end here: the tree is wanted for its order, and a walk
  // down it costs more than all else of a claim.
  struct Shortcut {
    std::size_t keys = 0;
    std::optional<Rows<ClaimQueue>::iterator> last = {};  // that was added, while it is there
  };
  static constexpr std::size_t kShortcuts = 512;

  [[nodiscard]] static std::size_t shortcut_of(base::ByteView key);
  [[nodiscard]] base::Status read_rows(port::Engine& engine, model::ShardId from);
  template <typename Value>
  void note_changed(const std::string& key, Row<Value>& row);
  template <typename Value>
  typename Rows<Value>::iterator erase(Rows<Value>& rows, typename Rows<Value>::iterator row);
  [[nodiscard]] std::string encode_refusals() const;

  const model::ShardId shard_;
  Rows<ClaimQueue> queues_;
  std::vector<Shortcut> shortcuts_;  // none before the first claim
  Rows<Decision> decisions_;
  std::optional<KeyClaim> seal_;
  std::vector<std::string> removed_;  // rows that the engine has
  std::size_t bytes_ = 0;
  bool is_dirty_ = false;
  bool has_news_ = false;
};

}  // namespace ostraka::kv
