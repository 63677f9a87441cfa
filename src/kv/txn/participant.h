// Commands as the log gives them, in a shard where transactions may claim keys: the steps of those
// transactions, and plain commands, which are turned away from what is claimed.
//
// docs/design/0017-transactions.md. A Status error means that the engine failed. Threads: the
// shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "kv/apply/operations.h"
#include "kv/state/shard_state.h"
#include "kv/txn/find_unresolved_txns.h"
#include "kv/txn/plain_commands.h"
#include "kv/unresolved_txns.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::kv {

// What all claims and decisions of a shard may take; one transaction alone may take more.
inline constexpr std::size_t kLockBytesMax = std::size_t{128} << 20;
// Of one key.
inline constexpr std::size_t kLockQueueMax = 10'000;

class TxnParticipant {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;
  using Command = std::span<const Operation>;

  TxnParticipant(ShardState& state, Operations& operations)
      : state_(state), operations_(operations), plain_(state, operations) {}

  // As Operations::execute().
  [[nodiscard]] base::Status execute(Command command, model::LogIndex version, Writer& out) {
    if (!state_.locks.has_locks() &&
        (command.empty() || !needs_lock_handling(command.front().code))) {
      return operations_.execute(command, version, out);
    }
    return execute_with_locks(command, version, out);
  }

  using Reading = PlainCommands::Reading;
  [[nodiscard]] bool concerns(const Operation& read) const {
    return state_.locks.has_locks() || read.code >= codec::OpCode::follows;
  }
  // As Operations::read().
  [[nodiscard]] base::Status read(const Operation& operation, Reading& reading, Writer& out) {
    return plain_.read(operation, reading, out);
  }

  // About `max` transactions at most.
  [[nodiscard]] UnresolvedTxns unresolved_txns(base::WallTime now, std::size_t max) const {
    return find_unresolved_txns(state_, now, max);
  }

 private:
  struct DryRunWrites {
    struct Key {
      base::ByteView key;
      codec::CommandBuilder writes = {};
      std::size_t result_value_bytes = 0;
    };
    std::vector<Key> keys;  // in their order
    std::string results;
    bool has_failed_write = false;
  };

  [[nodiscard]] static bool needs_lock_handling(codec::OpCode code) {
    return code == codec::OpCode::follows ||
           (code >= codec::OpCode::script_done && code <= codec::OpCode::shard_lock);
  }
  [[nodiscard]] base::Status execute_with_locks(Command command, model::LogIndex version,
                                                Writer& out);

  // steps_seal.cc
  [[nodiscard]] base::Status shard_lock(Command command, model::LogIndex version, Writer& out);
  [[nodiscard]] base::Status end_shard_lock(const codec::UnlockShardStep& step, base::ByteView id,
                                            model::LogIndex version);

  // steps.cc
  void lock(const codec::LockStep& step, Writer& out);
  [[nodiscard]] base::Status prepare(Command command, model::LogIndex version, Writer& out);
  [[nodiscard]] static std::vector<DryRunWrites::Key> keys_of(Command operations);
  [[nodiscard]] base::Result<DryRunWrites> dry_run(Command operations);
  [[nodiscard]] base::Status commit(Command command, model::LogIndex version, Writer& out);
  [[nodiscard]] base::Status resolve(const codec::ResolveStep& step, model::LogIndex version);
  // The moment of a commit. None: its shards' clocks are too far apart for one, and it needs one.
  [[nodiscard]] std::optional<codec::Timestamp> take_timestamp(const codec::CommitStep& step);
  // Writes from here on are of a transaction that has committed at this moment.
  void write_at(codec::Timestamp timestamp);
  [[nodiscard]] codec::PrepareTimestamp prepare_timestamp() const;
  void write_too_late(Writer& out) const;
  [[nodiscard]] bool is_settled(const codec::TxnMeta& name) const;
  void check_status(const codec::CheckStatusStep& step, Writer& out);
  void forget(const codec::ForgetStep& step);
  // False, with the answer in `out`: a key is another one's, or a guard does not hold.
  [[nodiscard]] base::Result<bool> admits(Command operations, base::ByteView id, Writer& out);
  // Each at the time that stands in front of it; guards have been judged.
  [[nodiscard]] base::Status perform_timed(Command operations, model::LogIndex version,
                                           Writer& out);
  [[nodiscard]] bool is_lock_expired(base::ByteView key, base::ByteView id) const;
  std::optional<KeyLock> drop_lock(base::ByteView key, base::ByteView id);
  // Tells those who wait for it.
  void note_changed(base::ByteView key);
  [[nodiscard]] std::int64_t now_ms() const {
    return state_.meta.applied.log_time.as_milliseconds();
  }

  ShardState& state_;
  Operations& operations_;
  PlainCommands plain_;
};

}  // namespace ostraka::kv
