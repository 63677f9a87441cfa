#include "routing/txn/locks/keyspace_flush.h"

#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/committed_results.h"
#include "routing/txn/locks/shard_lock.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

class KeyspaceFlush : public std::enable_shared_from_this<KeyspaceFlush> {
 public:
  KeyspaceFlush(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                std::vector<codec::Operation> flushes, router::OnAnswer done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        flushes_(std::move(flushes)),
        done_(std::move(done)),
        name_(make_shard_lock_meta(coordinator, *attempt_)) {}

  void start() {
    ShardLockRequest request{.name = name_, .keyspaces = {}, .deadline = attempt_->deadline};
    for (const codec::Operation& flush : flushes_) {
      if (flush.code == codec::OpCode::flush_keyspace && model::is_partitioned(flush.keyspace)) {
        request.keyspaces.insert(flush.keyspace);
      }
    }
    request.flushed = request.keyspaces;
    lock_keyspaces(coordinator_, attempt_, std::move(request),
                   [self = shared_from_this()](base::Result<LockedShards> shard_locks) {
                     if (shard_locks.has_value()) {
                       self->shard_locks_ = *std::move(shard_locks);
                       self->commit();
                     } else {
                       self->done_(std::unexpected(shard_locks.error()));
                     }
                   });
  }

 private:
  // The commit entry also flushes the keyspaces that are in the meta shard.
  void commit() {
    std::string shards;
    for (const codec::QualifiedKey& shard : shard_locks_.shards) {
      codec::append_qualified_key(shards, shard.keyspace, shard.key);
    }
    const std::string name = codec::encode_txn_meta(name_);
    codec::CommitStep step{
        .keyspace = name_.primary_key.keyspace, .name = name, .prepared_keys = shards};
    shard_locks_.timestamps.put_into(step);
    codec::CommandBuilder command;
    command.add(step.encode());
    for (const codec::Operation& flush : flushes_) {
      if (!model::is_partitioned(flush.keyspace)) {
        command.add(flush);
      }
    }
    coordinator_.async_calls.ask(
        {.shard = model::kMetaShard,
         .command = base::Buffer::take(command.take()),
         .deadline = attempt_->deadline},
        [self = shared_from_this()](const router::Answer& answer) { self->on_decided(answer); });
  }

  void on_decided(const router::Answer& answer) {
    if (!answer.has_value()) {
      base::certainty_of(answer.error().code) == base::Certainty::definite
          ? abort(answer.error())
          : done_(base::fail(base::ErrorCode::unknown_outcome, answer.error().context));
      return;
    }
    base::ByteView results = *answer;
    if (!is_accepted(results)) {
      abort(codec::mvcc_error_of(*answer).value_or(base::Error{base::ErrorCode::conflict, {}}));
      return;
    }
    ++coordinator_.context.counters.transactions;
    // Replies only after the unlock; until then the shards would refuse the client's next commands.
    coordinator_.finish(
        name_, shard_locks_.shards, take_commit_timestamp(results), [self = shared_from_this()] {
          self->done_(std::string(self->flushes_.size(), static_cast<char>(codec::ValueKind::ok)));
        });
  }

  void abort(const base::Error& error) {
    coordinator_.resolve(name_, shard_locks_.shards, {});
    done_(std::unexpected(error));
  }

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  const std::vector<codec::Operation> flushes_;
  router::OnAnswer done_;
  const codec::TxnMeta name_;
  LockedShards shard_locks_;
};

}  // namespace

bool only_flushes(const std::vector<codec::Operation>& operations) {
  const bool is_signed = operations.size() > 1 && operations.back().code == codec::OpCode::touch;
  return std::all_of(operations.begin(), operations.end() - (is_signed ? 1 : 0),
                     [](const codec::Operation& operation) {
                       return operation.code == codec::OpCode::flush_keyspace;
                     });
}

void flush_keyspaces(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                     std::vector<codec::Operation> flushes, router::OnAnswer done) {
  std::make_shared<KeyspaceFlush>(coordinator, std::move(attempt), std::move(flushes),
                                  std::move(done))
      ->start();
}

}  // namespace ostraka::txn
