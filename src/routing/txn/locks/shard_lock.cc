#include "routing/txn/locks/shard_lock.h"

#include "codec/txn/steps.h"
#include "routing/router/sharded/shard_scan.h"
#include "routing/txn/commit/round.h"
#include "routing/txn/commit/two_phase_commit.h"

#include <iterator>
#include <map>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

class ShardLockAcquisition : public std::enable_shared_from_this<ShardLockAcquisition> {
 public:
  ShardLockAcquisition(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                       ShardLockRequest request,
                       std::move_only_function<void(base::Result<LockedShards>)> done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        request_(std::move(request)),
        done_(std::move(done)),
        encoded_txn_meta_(codec::encode_txn_meta(request_.name)) {}

  void proceed() {
    if (const auto reason = coordinator_.async_calls.abort_reason(request_.deadline)) {
      abort(*reason);
      return;
    }
    if (attempt_->is_abandoned) {
      abort({base::ErrorCode::cancelled, {}});
      return;
    }
    std::set<codec::QualifiedKey> open = open_positions();
    if (open.empty()) {
      succeed();
      return;
    }
    // Locks the first shard alone, so that two competing transactions do not each get some shards.
    if (shard_locks_.empty()) {
      open.erase(std::next(open.begin()), open.end());
    }
    RoundRequest request{.deadline = request_.deadline};
    std::vector<model::KeyspaceId> keyspaces;
    for (const codec::QualifiedKey& position : open) {
      const codec::QualifiedKey& kept = *asked_.insert(position).first;
      keyspaces.push_back(kept.keyspace);
      const codec::LockShardStep step{.keyspace = kept.keyspace,
                                      .position = kept.key,
                                      .name = encoded_txn_meta_,
                                      .flushes = request_.flushed.contains(kept.keyspace)};
      request.operations.push_back(step.encode());
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this(), of = std::move(keyspaces)](const RoundOutcome& outcome) {
                self->on_shards_locked(of, outcome);
              });
  }

 private:
  struct Shard {
    std::string upper;
    bool is_drained = false;
    codec::PrepareTimestamp locked_at = {};
  };

  [[nodiscard]] bool is_shard_locked(const codec::QualifiedKey& position) const {
    const auto behind = shard_locks_.upper_bound(position);
    if (behind == shard_locks_.begin()) {
      return false;
    }
    const auto& [lower, shard] = *std::prev(behind);
    return lower.keyspace == position.keyspace &&
           (shard.upper.empty() || position.key < shard.upper);
  }

  [[nodiscard]] std::set<codec::QualifiedKey> open_positions() const {
    std::set<codec::QualifiedKey> open;
    for (const model::KeyspaceId keyspace : request_.keyspaces) {
      router::ShardScan scan(coordinator_.context.map(), keyspace);
      for (auto each = shard_locks_.lower_bound({.keyspace = keyspace, .key = {}});
           each != shard_locks_.end() && each->first.keyspace == keyspace; ++each) {
        scan.note_end(each->second.upper);
      }
      while (scan.has_next()) {
        open.insert({.keyspace = keyspace, .key = scan.take()});
      }
    }
    std::erase_if(
        open, [this](const codec::QualifiedKey& position) { return is_shard_locked(position); });
    for (const auto& [lower, shard] : shard_locks_) {
      if (!shard.is_drained) {
        open.insert(lower);
      }
    }
    return open;
  }

  void on_shards_locked(const std::vector<model::KeyspaceId>& keyspaces,
                        const RoundOutcome& outcome) {
    if (!outcome.is_complete()) {
      abort(not_committed(outcome.error.value_or(base::Error{base::ErrorCode::conflict, {}})));
      return;
    }
    const std::size_t before = shard_locks_.size();
    for (std::size_t i = 0; i < keyspaces.size(); ++i) {
      const auto reply = codec::read_shard_lock_reply(outcome.answers[i]);
      if (!reply.has_value()) {
        abort({base::ErrorCode::malformed, "the answer to a seal"});
        return;
      }
      shard_locks_[{.keyspace = keyspaces[i], .key = std::string(reply->lower)}] = {
          .upper = std::string(reply->upper),
          .is_drained = reply->is_drained,
          .locked_at = reply->locked_at};
    }
    const bool is_all = open_positions().empty();
    shard_locks_.size() > before || is_all ? proceed() : pause();
  }

  void succeed() {
    LockedShards shard_locks;
    shard_locks.shards.reserve(shard_locks_.size());
    for (const auto& [lower, shard] : shard_locks_) {
      shard_locks.shards.push_back(lower);
      shard_locks.timestamps.note(shard.locked_at);
    }
    done_(std::move(shard_locks));
  }

  void abort(const base::Error& error) {
    coordinator_.resolve(request_.name, {asked_.begin(), asked_.end()}, {});
    done_(std::unexpected(error));
  }

  void pause() {
    coordinator_.async_calls.after(router::AsyncCalls::backoff_after_moves(pauses_++),
                                   [self = shared_from_this()] { self->proceed(); });
  }

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  const ShardLockRequest request_;
  std::move_only_function<void(base::Result<LockedShards>)> done_;
  const std::string encoded_txn_meta_;
  std::set<codec::QualifiedKey> asked_;               // positions to which a lock request was sent
  std::map<codec::QualifiedKey, Shard> shard_locks_;  // by lower bound
  unsigned pauses_ = 0;
};

}  // namespace

codec::TxnMeta make_shard_lock_meta(Coordinator& coordinator, const TxnAttempt& attempt) {
  return {.id = attempt.id,
          .primary_key = {.keyspace = model::KeyspaceId(1), .key = {}},
          .expiry_ms = coordinator.commit_deadline_ms(),
          .locks_shards = true};
}

void lock_keyspaces(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                    ShardLockRequest request,
                    std::move_only_function<void(base::Result<LockedShards>)> done) {
  std::make_shared<ShardLockAcquisition>(coordinator, std::move(attempt), std::move(request),
                                         std::move(done))
      ->proceed();
}

}  // namespace ostraka::txn
