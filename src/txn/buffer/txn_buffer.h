// A transaction that looks before it writes. Its writes stay here until the commit; to read a key
// that it has written, the shard is shown those writes. It need hold nothing meanwhile: it commits
// only if no key that it has looked at has changed.
//
// One call at a time. After an error every later call has the same one, and nothing was done.
// Threads: one reactor. Lives in a shared_ptr; destruction asks nobody for anything.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "codec/txn/transaction.h"
#include "txn/commit/round.h"
#include "txn/coordinator.h"
#include "txn/locks/keyspace_locks.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::txn {

class KeyLocks;  // key_locks.h
class Snapshot;  // snapshot.h

// By operation.
using Answers = base::Result<std::vector<std::string>>;
using OnAnswers = std::move_only_function<void(Answers)>;

class TxnBuffer : public std::enable_shared_from_this<TxnBuffer> {
 public:
  // Of one key, between which its value is looked at: each look does the earlier ones again.
  static constexpr std::size_t kWritesOfKeyMax = 1000;

  struct TxnOptions {
    // For how long a read waits for writes that another transaction has staged.
    base::Duration wait_timeout;
    // It reads as of that, and only keys that it writes must not have changed.
    std::shared_ptr<Snapshot> snapshot = nullptr;
    // It waits for each key before it uses it.
    std::shared_ptr<KeyLocks> locks = nullptr;
    // It waits for no client, so it may have whole keyspaces to itself.
    bool may_lock_shards = false;
    // It uses a keyspace when the commit wait of that has passed since. None: it needs no moment.
    std::optional<base::Instant> began = std::nullopt;
  };

  TxnBuffer(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt, TxnOptions txn_options);
  TxnBuffer(const TxnBuffer&) = delete;
  TxnBuffer& operator=(const TxnBuffer&) = delete;
  ~TxnBuffer();

  // Operations with one key each, all shards at once. What they point to may go when it returns.
  void perform(const std::vector<codec::Operation>& operations, OnAnswers done);
  // Reads, as the shards answer them; nothing is remembered.
  void read_ignoring_own_writes(const std::vector<codec::Operation>& operations, OnAnswers done);
  // Takes the shard locks of those of the two keyspaces that need them, if the terms allow it.
  void lock_keyspaces(model::KeyspaceId first, model::KeyspaceId second,
                      std::move_only_function<void(base::Status)> done);
  // Of a keyspace that it has walked over: no key of it counts any more.
  void flush_keyspace(model::KeyspaceId keyspace);
  // A check_keys for what a walk has seen: the home shard has no seals. `records`: at most so many
  // were looked at.
  void add_range_check(const codec::Operation& check, std::int64_t records);
  // Releases the claims of the attempt. Errors: those of execute_in_buffer(); unknown_outcome.
  void commit(std::move_only_function<void(base::Status)> done);
  // Of what cannot go on: nothing of it will be committed.
  void fail(const base::Error& error) { failure_ = failure_.value_or(error); }

  [[nodiscard]] bool has_written() const { return has_written_; }
  [[nodiscard]] bool has_flushed(model::KeyspaceId keyspace) const {
    return flushed_.contains(keyspace);
  }
  // The views last as long as it does.
  [[nodiscard]] std::vector<base::ByteView> written_in(model::KeyspaceId keyspace) const;
  // All that it has used, or tried to.
  void add_keys_to(std::set<codec::QualifiedKey>& keys) const;
  [[nodiscard]] Coordinator& coordinator() const { return coordinator_; }
  [[nodiscard]] const TxnOptions& txn_options() const { return txn_options_; }
  // Null: it takes none.
  [[nodiscard]] const KeyLocks* locks() const { return txn_options_.locks.get(); }
  [[nodiscard]] TxnAttempt& attempt() const { return *attempt_; }

 private:
  struct Key {
    std::optional<std::int64_t> observed_version;  // when it was first looked at
    std::vector<std::string> writes;               // commands
    // Its first write has replaced it unseen: it does not matter what others do to it.
    [[nodiscard]] bool is_replaced() const {
      return !observed_version.has_value() && !writes.empty();
    }
  };
  using Keys = std::map<codec::QualifiedKey, Key>;
  struct BufferedRead;
  struct Part;

  [[nodiscard]] base::Status plan(BufferedRead& read_op);
  [[nodiscard]] base::Status plan_part(BufferedRead& read_op, Part& part);
  [[nodiscard]] std::set<codec::QualifiedKey> unlocked_keys(const BufferedRead& read_op) const;
  void execute_read(std::shared_ptr<BufferedRead> read_op, const base::Status& planned);
  void send(std::shared_ptr<BufferedRead> read_op);
  void on_buffered_read(const std::shared_ptr<BufferedRead>& read_op, RoundOutcome outcome);
  [[nodiscard]] base::Status take(BufferedRead& read_op, std::vector<std::string>& results);
  [[nodiscard]] base::Status take_view(BufferedRead& read_op, const Part& part,
                                       base::ByteView view);
  [[nodiscard]] base::Status record_read_version(Key& key, base::ByteView observed_version);
  void add_write(Keys::value_type& key, const codec::Operation& operation, std::int64_t time_ms);
  void end(BufferedRead& read_op, const base::Status& status);
  void hold(std::size_t bytes);
  void add_removal(Keys::value_type& key);
  void shard_lock(std::set<model::KeyspaceId> keyspaces, std::set<model::KeyspaceId> flushed,
                  std::move_only_function<void(base::Status)> done);

  // txn_buffer_commit.cc
  void lock_all_shards(std::move_only_function<void(base::Status)> done);
  void check_reads(std::move_only_function<void(base::Status)> done);
  void commit_writes(std::move_only_function<void(base::Status)> done);

  Coordinator& coordinator_;
  router::RouterLoad& load_;  // for the destructor, which may run after the coordinator's
  const std::shared_ptr<TxnAttempt> attempt_;
  const TxnOptions txn_options_;
  KeyspaceLocks keyspace_locks_{coordinator_, attempt_};
  std::set<model::KeyspaceId> flushed_;
  Keys keys_;
  std::vector<std::string> scanned_;  // commands of add_range_check()
  std::int64_t scanned_records_ = 0;
  std::size_t bytes_ = 0;       // counted in the load of the node
  std::size_t timestamps_ = 0;  // at which shards were read
  bool has_written_ = false;
  std::optional<base::Error> failure_;
};

}  // namespace ostraka::txn
