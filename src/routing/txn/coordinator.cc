#include "routing/txn/coordinator.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "base/prng.h"
#include "routing/txn/commit/round.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// Time allowed from the first prepare to the commit. An abort record is kept for this long.
constexpr std::int64_t kCommitWithinMs = 10'000;
constexpr base::Duration kBackgroundTime = base::Duration::seconds(5);
// A longer delay removes more records per entry, but lets more of them reach the storage engine.
constexpr base::Duration kForgetAfter = base::Duration::milliseconds(15);

}  // namespace

Coordinator::Coordinator(const router::TransactionHost& host)
    : context(host.context),
      shards(host.shards),
      async_calls(host.async_calls),
      meta_shard_(host.meta_shard),
      process_(base::Prng(~host.context.options.seed).next()) {}

std::shared_ptr<TxnAttempt> Coordinator::begin_attempt(base::Instant deadline) {
  std::string id;
  base::Writer writer(id);
  writer.u64(process_);
  writer.u64(++attempts_);
  return std::make_shared<TxnAttempt>(TxnAttempt{.id = std::move(id), .deadline = deadline});
}

bool Coordinator::has_version(model::ClusterVersion version) {
  const kv::StateMachine* const meta_shard = shards.at(context.options.shard).state();
  return meta_shard != nullptr && meta_shard->cluster_version() >= version;
}

std::int64_t Coordinator::next_priority() {
  constexpr std::int64_t kPrioritiesPerMs = 1000;
  last_priority_ = std::max(last_priority_ + 1, log_time_ms() * kPrioritiesPerMs);
  return last_priority_;
}

std::int64_t Coordinator::commit_deadline_ms() {
  return std::max(log_time_ms(), latest_ms_) + kCommitWithinMs;
}

base::Instant Coordinator::background_deadline() {
  return context.executor.now() + kBackgroundTime;
}

void Coordinator::release_locks(TxnAttempt& attempt) {
  if (attempt.shard_lock_meta.has_value() && !attempt.shard_locks.empty()) {
    resolve(*attempt.shard_lock_meta, {attempt.shard_locks.begin(), attempt.shard_locks.end()}, {});
    attempt.shard_locks.clear();
  }
  if (!attempt.locked.empty()) {
    resolve(attempt.id, {attempt.locked.begin(), attempt.locked.end()}, {});
    attempt.locked.clear();
  }
}

void Coordinator::resolve(base::ByteView id, std::vector<codec::QualifiedKey> keys,
                          codec::Resolution resolution, std::move_only_function<void(bool)> done) {
  send_resolution(LockScope::keys, resolution, std::string(id), std::move(keys), std::move(done));
}

void Coordinator::resolve(const codec::TxnMeta& name, std::vector<codec::QualifiedKey> keys,
                          codec::Resolution resolution, std::move_only_function<void(bool)> done) {
  if (name.locks_shards) {
    send_resolution(LockScope::shards, resolution, codec::encode_txn_meta(name), std::move(keys),
                    std::move(done));
  } else {
    resolve(name.id, std::move(keys), resolution, std::move(done));
  }
}

void Coordinator::send_resolution(LockScope scope, codec::Resolution resolution, std::string who,
                                  std::vector<codec::QualifiedKey> keys,
                                  std::move_only_function<void(bool)> done) {
  OSTRAKA_ASSERT(!resolution.commits || resolution.timestamp >= codec::kUnorderedTimestamp,
                 "a commit has a timestamp");
  OSTRAKA_ASSERT(!resolution.commits || !resolution.only_if_expired,
                 "an expired lease never commits a transaction");
  OSTRAKA_ASSERT(scope == LockScope::shards || who.size() == codec::kTransactionIdBytes,
                 "a resolve step names its transaction");
  struct Kept {
    std::string who;
    std::vector<codec::QualifiedKey> keys;
  };
  auto kept = std::make_unique<Kept>(std::move(who), std::move(keys));
  RoundRequest request{.deadline = background_deadline(), .is_background_cleanup = true};
  request.operations.reserve(kept->keys.size());
  for (const codec::QualifiedKey& key : kept->keys) {
    if (scope == LockScope::shards) {
      const codec::UnlockShardStep step{.keyspace = key.keyspace,
                                        .position = key.key,
                                        .name = kept->who,
                                        .resolution = resolution};
      request.operations.push_back(step.encode());
    } else {
      const codec::ResolveStep step{
          .keyspace = key.keyspace, .key = key.key, .id = kept->who, .resolution = resolution};
      request.operations.push_back(step.encode());
    }
  }
  run_round(*this, std::move(request),
            [held = std::move(kept), then = std::move(done)](const RoundOutcome& outcome) mutable {
              if (then) {
                then(outcome.is_complete());
              }
            });
}

// A transaction without a record counts as aborted, so the record must outlive all write intents.
void Coordinator::finish(const codec::TxnMeta& name, std::vector<codec::QualifiedKey> keys,
                         codec::Timestamp timestamp, port::Closure done) {
  last_timestamp_ = std::max(last_timestamp_, timestamp);
  if (planted(base::PlantedBug::router_forgets_early)) {
    forget(name);
    forget_now();
  }
  // Only a parallel commit that met no conflict, and for which nothing waits, may resolve late.
  const codec::Resolution resolution{.commits = true,
                                     .may_be_delayed = !name.participant_keys.empty() && !done,
                                     .timestamp = timestamp};
  resolve(name, std::move(keys), resolution,
          [this, name, then = std::move(done)](bool all_acknowledged) mutable {
            if (all_acknowledged) {
              forget(name);
            }
            if (then) {
              then();
            }
          });
}

void Coordinator::forget(const codec::TxnMeta& name) {
  if (to_forget_.empty()) {
    async_calls.after(kForgetAfter, [this, round = forget_rounds_] {
      if (round == forget_rounds_) {
        forget_now();
      }
    });
  }
  to_forget_.push_back(name);
}

void Coordinator::forget_now() {
  ++forget_rounds_;
  auto names = std::make_unique<std::vector<codec::TxnMeta>>(std::exchange(to_forget_, {}));
  RoundRequest request{.deadline = background_deadline(), .is_background_cleanup = true};
  for (const codec::TxnMeta& name : *names) {
    for (const std::string& primary_key : codec::record_keys_of(name)) {
      const codec::ForgetStep step{.keyspace = name.primary_key.keyspace,
                                   .key = primary_key,
                                   .id = name.id,
                                   .is_parallel_commit = !name.participant_keys.empty()};
      request.operations.push_back(step.encode());
    }
  }
  run_round(*this, std::move(request), [held = std::move(names)](const RoundOutcome&) {});
}

}  // namespace ostraka::txn
