// Runs a client command that is cross-shard or has met a lock conflict, and retries it until it
// succeeds or its deadline passes. The first attempts of a cross-shard command are optimistic;
// later attempts first wait in the lock queues of the keys.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/txn/transaction.h"
#include "routing/router/transaction_layer.h"
#include "routing/txn/coordinator.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace ostraka::txn {

class TxnBuffer;  // routing/txn/buffer/txn_buffer.h

// Adds the keys that the operations name, and that their scripts declare.
void add_named_keys(const std::vector<codec::Operation>& operations,
                    std::set<codec::QualifiedKey>& keys);

class CommandRun final : public router::CommandTransaction,
                         public std::enable_shared_from_this<CommandRun> {
 public:
  struct Summary {
    bool has_written = false;
    bool had_conflict = false;
  };
  using OnReleased = std::function<void(const Summary&)>;
  struct Request {
    base::Buffer command;
    bool read_only = false;
    base::Instant deadline;
    std::optional<base::Instant> began = std::nullopt;  // for the commit wait
    bool needs_commit_protocol = false;                 // even if its named keys are in one shard
    bool locks_first = false;                           // skips the optimistic attempt
    bool ends_at_conflict = false;                      // the caller retries it
    // If it does not hold its locks by then, it ends with `conflict`.
    base::Instant locks_until = base::Instant::never();
    // Called once if set, when the command has ended and its write intents are resolved.
    OnReleased on_released = nullptr;
  };

  // A command with several scripts stands for several calls. If it fails with a final error, the
  // caller must send its scripts one by one: it has less time, and cannot lock shards.
  CommandRun(Coordinator& coordinator, Request request, router::OnAnswer done);

  void start() override;
  void abandon() override;

 private:
  void retry();
  void lock_and_run();
  void run();
  void run_in_one_shard(model::ShardId shard);
  void run_distributed_commit();
  void run_buffered();
  void on_executed(const std::shared_ptr<TxnBuffer>& txn_buffer, router::Answer answer);
  void report_release(bool has_written);
  void on_committed();
  void on_attempt_finished(router::Answer answer);
  void end(router::Answer answer);

  Coordinator& coordinator_;
  const base::Buffer command_;
  const bool read_only_;
  const base::Instant deadline_;
  const std::optional<base::Instant> began_;
  bool needs_commit_protocol_;  // also set when a script has accessed keys of several shards
  const bool locks_first_;
  const bool ends_at_conflict_;
  const base::Instant locks_until_;
  OnReleased on_released_;
  router::OnAnswer done_;
  std::vector<codec::Operation> operations_;
  std::shared_ptr<TxnAttempt> attempt_;
  std::optional<model::ShardId> only_shard_;  // set if this attempt needs a single shard
  std::set<codec::QualifiedKey> keys_;        // keys to lock, as far as they are known
  std::optional<std::int64_t> since_;         // priority in the lock queues
  // Transactions ahead of a read may hold only locks, for seconds, and those do not block a read.
  // So the read proceeds without its locks after this time. The timeout doubles with each attempt,
  // because the read loses its queue position.
  base::Duration read_lock_timeout_ = base::Duration::milliseconds(50);
  unsigned conflicts_ = 0;
  unsigned moves_ = 0;
};

}  // namespace ostraka::txn
