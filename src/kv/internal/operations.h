// What each operation does and answers. Operation errors are results; a Status error means that the
// engine failed and nothing more can be applied.
#pragma once

#include "base/result.h"
#include "codec/operation.h"
#include "codec/result_value.h"
#include "kv/internal/bit_operations.h"
#include "kv/internal/collection_operations.h"
#include "kv/internal/cursor.h"
#include "kv/internal/list_operations.h"
#include "kv/internal/live_keys.h"
#include "kv/internal/register_operations.h"
#include "kv/internal/sorted_operations.h"
#include "kv/internal/stream_operations.h"
#include "kv/key_count.h"
#include "model/ids.h"

#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <vector>

namespace ostraka::kv {

// As in Redis (proto-max-bulk-len).
inline constexpr std::size_t kValueBytesMax = std::size_t{512} << 20;
// What one log entry may write into values by append, set_range, rename and copy; beyond: too_long.
inline constexpr std::size_t kEntryBytesMax = std::size_t{1} << 30;
// Elements of collections that one operation looks at or writes: what takes longer would hold up
// everything else.
inline constexpr std::uint64_t kElementsMax = 1'000'000;
// What one answer may have of them.
inline constexpr std::size_t kAnswerBytesMax = std::size_t{128} << 20;
// Bounds of one scan, one count, one random_key.
inline constexpr std::size_t kScanKeysMax = 1'000;
inline constexpr std::size_t kScanBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kCountKeysMax = 100'000;
inline constexpr std::size_t kRandomStepsMax = 100;

// Whether the entry that is being applied may write a string of so many bytes, too.
[[nodiscard]] inline bool may_write(const ShardState& state, std::size_t bytes) {
  return bytes <= kValueBytesMax && state.buffer.pending.entry_bytes() + bytes <= kEntryBytesMax;
}

// Whether the conditions kExpireIf* hold for a key or a field; without a deadline `old_ms` is 0.
[[nodiscard]] bool may_change_deadline(std::uint32_t flags, std::int64_t old_ms,
                                       std::int64_t new_ms);

struct CountLimits {
  std::size_t keys = kCountKeysMax;
  std::size_t bytes = std::numeric_limits<std::size_t>::max();  // of keys and values
  base::ByteView end = {};  // position, exclusive; empty: to the last one
  bool timed = true;        // ends when it has taken its time, too
};

// Takes a command apart. False: it is malformed. Errors: format_unknown.
[[nodiscard]] inline base::Result<bool> decode_command(base::ByteView command,
                                                       std::vector<codec::Operation>& operations) {
  operations.clear();
  codec::CommandReader reader(command);
  codec::Operation operation;
  for (;;) {
    const auto more = reader.next(operation);
    if (!more.has_value()) [[unlikely]] {
      return more.error().code == base::ErrorCode::malformed ? base::Result<bool>(false) : more;
    }
    if (!*more) {
      return true;
    }
    operations.push_back(operation);
  }
}

class Operations {
 public:
  explicit Operations(ShardState& state)
      : state_(state),
        keys_(state),
        cursor_(state),
        bits_(keys_),
        registers_(keys_),
        collections_(keys_),
        sorted_(keys_),
        lists_(keys_),
        streams_(keys_) {}

  // A command as part of the entry at `index`: judges whether all of it belongs here, then the
  // guards, then does the operations in order.
  [[nodiscard]] base::Status execute(std::span<const codec::Operation> operations,
                                     model::LogIndex index, codec::ResultWriter& out);
  // The three parts of that. A guard that does not hold writes the answer of the whole command.
  [[nodiscard]] bool holds_all(std::span<const codec::Operation> operations) const;
  [[nodiscard]] base::Result<bool> pass_guards(std::span<const codec::Operation> operations,
                                               codec::ResultWriter& out);
  [[nodiscard]] base::Status perform_all(std::span<const codec::Operation> operations,
                                         model::LogIndex index, codec::ResultWriter& out);
  // Whether the key, or a field of it, has a deadline.
  [[nodiscard]] base::Result<bool> may_expire(model::KeyspaceId keyspace, base::ByteView key);
  // What key_stamp says of the operation's key.
  [[nodiscard]] base::Result<std::int64_t> stamp_of(const codec::Operation& operation);
  // One read (codec::is_read) of what the shard holds.
  [[nodiscard]] base::Status read(const codec::Operation& operation, codec::ResultWriter& out);
  // As StateMachine::count_keys().
  [[nodiscard]] base::Result<std::size_t> count_keys(model::KeyspaceId keyspace, std::string& next,
                                                     CountLimits limits, KeyCount& count);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  // The guard that fails first, or null.
  [[nodiscard]] base::Result<const Operation*> failing_guard(std::span<const Operation> operations);
  // Says which keys that changes, and why.
  [[nodiscard]] base::Status perform_watched(std::span<const Operation> operations, Writer& out);
  // The one place that knows what every operation does; codec knows which ones there are.
  [[nodiscard]] base::Status perform(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status perform_other(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status look_up(const Operation& operation, Writer& out);

  [[nodiscard]] base::Status get_range(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status refuse(const Operation& operation, Writer& out);
  // Whether a step of a walk may end for its time.
  [[nodiscard]] bool is_timed(const Operation& operation, std::size_t keys_max) const;
  [[nodiscard]] base::Status scan(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status count(const Operation& operation, Writer& out);
  [[nodiscard]] base::Result<bool> has_keys(const Operation& check);
  [[nodiscard]] base::Status random_key(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status random_descent(model::KeyspaceId keyspace, std::uint64_t seed,
                                            std::string& key);
  [[nodiscard]] base::Result<bool> first_live(model::KeyspaceId keyspace, std::string& key);

  [[nodiscard]] codec::Operation from_now(const codec::Operation& operation,
                                          codec::OpCode code) const;
  [[nodiscard]] base::Status set(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set_conditional(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status increment(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status append(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set_range(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status get_remove(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status expire_at(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status persist(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status get_expire(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status rename(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status copy(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove_expired(const Operation& operation, Writer& out);
  void flush_keyspace(const Operation& operation, Writer& out);
  void swap_keyspaces(const Operation& operation, Writer& out);
  // Of a database that moves (gate_operations.cc).
  [[nodiscard]] base::Status perform_for_mover(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set_gate(const Operation& operation, Writer& out);
  // As WATCH and guards see it; 0: the key is absent.
  [[nodiscard]] base::Result<std::uint64_t> version_of(const Operation& operation, bool present,
                                                       const Live& live);
  // What a script did, command by command.
  [[nodiscard]] base::Status script_done(const Operation& operation, Writer& out);
  [[nodiscard]] base::Result<bool> move_value(const Operation& operation, Slot& from,
                                              const Slot& to, std::string& value);
  [[nodiscard]] base::Result<bool> copy_value(const Slot& from, const Slot& to, std::string& value);
  [[nodiscard]] static bool refuses_type(bool live, const Slot& slot, Writer& out);

  // Gives the key a deadline; one that has passed removes it.
  void set_deadline(Slot& slot, std::int64_t deadline_ms);
  [[nodiscard]] bool fits(std::size_t value_bytes, std::size_t more) const;

  ShardState& state_;
  LiveKeys keys_;
  Cursor cursor_;
  BitOperations bits_;
  RegisterOperations registers_;
  CollectionOperations collections_;
  SortedOperations sorted_;
  ListOperations lists_;
  StreamOperations streams_;
  model::LogIndex index_;
  std::string scan_items_;
  bool in_script_ = false;
};

}  // namespace ostraka::kv
