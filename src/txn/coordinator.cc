#include "txn/coordinator.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "base/prng.h"
#include "txn/commit/round.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// From the first stage to the commit. The record of an abort is kept for so long.
constexpr std::int64_t kCommitWithinMs = 10'000;
constexpr base::Duration kBackgroundTime = base::Duration::seconds(5);
// Longer: more records go together, and more of them are written to the engine before they do.
constexpr base::Duration kForgetAfter = base::Duration::milliseconds(15);

}  // namespace

Coordinator::Coordinator(const router::TransactionHost& host)
    : context(host.context),
      shards(host.shards),
      errands(host.errands),
      home_(host.home),
      process_(base::Prng(~host.context.options.seed).next()) {}

std::shared_ptr<Attempt> Coordinator::begin_attempt(base::Instant deadline) {
  std::string id;
  base::Writer writer(id);
  writer.u64(process_);
  writer.u64(++attempts_);
  return std::make_shared<Attempt>(Attempt{.id = std::move(id), .deadline = deadline});
}

std::int64_t Coordinator::next_rank() {
  constexpr std::int64_t kRanksPerMs = 1000;
  last_rank_ = std::max(last_rank_ + 1, log_time_ms() * kRanksPerMs);
  return last_rank_;
}

std::int64_t Coordinator::commit_deadline_ms() {
  return std::max(log_time_ms(), latest_ms_) + kCommitWithinMs;
}

base::Instant Coordinator::background_deadline() {
  return context.executor.now() + kBackgroundTime;
}

void Coordinator::release_claims(Attempt& attempt) {
  if (attempt.sealing.has_value() && !attempt.sealed.empty()) {
    release(*attempt.sealing, {attempt.sealed.begin(), attempt.sealed.end()}, {});
    attempt.sealed.clear();
  }
  if (!attempt.claimed.empty()) {
    release(attempt.id, {attempt.claimed.begin(), attempt.claimed.end()}, {});
    attempt.claimed.clear();
  }
}

void Coordinator::release(base::ByteView id, std::vector<codec::KeyName> keys,
                          codec::Resolution resolution, std::move_only_function<void(bool)> done) {
  tell(LockScope::keys, resolution, std::string(id), std::move(keys), std::move(done));
}

void Coordinator::release(const codec::TransactionName& name, std::vector<codec::KeyName> keys,
                          codec::Resolution resolution, std::move_only_function<void(bool)> done) {
  if (name.seals) {
    tell(LockScope::shards, resolution, codec::encode_name(name), std::move(keys), std::move(done));
  } else {
    release(name.id, std::move(keys), resolution, std::move(done));
  }
}

void Coordinator::tell(LockScope scope, codec::Resolution resolution, std::string who,
                       std::vector<codec::KeyName> keys, std::move_only_function<void(bool)> done) {
  OSTRAKA_ASSERT(!resolution.commits || resolution.timestamp >= codec::kTimeless,
                 "a commit has a timestamp");
  OSTRAKA_ASSERT(!resolution.commits || !resolution.only_if_expired,
                 "an expired lease never commits a transaction");
  OSTRAKA_ASSERT(scope == LockScope::shards || who.size() == codec::kTransactionIdBytes,
                 "a release names its transaction");
  struct Kept {
    std::string who;
    std::vector<codec::KeyName> keys;
  };
  auto kept = std::make_unique<Kept>(std::move(who), std::move(keys));
  RoundRequest request{.deadline = background_deadline(), .is_clearing_up = true};
  request.operations.reserve(kept->keys.size());
  for (const codec::KeyName& key : kept->keys) {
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

// Without its record a transaction counts as aborted: it goes only when no key waits for it.
void Coordinator::finish(const codec::TransactionName& name, std::vector<codec::KeyName> keys,
                         codec::Moment moment, port::Closure done) {
  last_moment_ = std::max(last_moment_, moment);
  if (planted(base::PlantedBug::router_forgets_early)) {
    forget(name);
    forget_now();
  }
  // With witnesses it has met nobody: hot keys are released at once.
  const codec::Resolution resolution{
      .commits = true, .may_be_delayed = !name.witnesses.empty(), .timestamp = moment};
  release(name, std::move(keys), resolution,
          [this, name, then = std::move(done)](bool have_heard) mutable {
            if (have_heard) {
              forget(name);
            }
            if (then) {
              then();
            }
          });
}

void Coordinator::forget(const codec::TransactionName& name) {
  if (to_forget_.empty()) {
    errands.after(kForgetAfter, [this] { forget_now(); });
  }
  to_forget_.push_back(name);
}

void Coordinator::forget_now() {
  auto names = std::make_unique<std::vector<codec::TransactionName>>(std::exchange(to_forget_, {}));
  RoundRequest request{.deadline = background_deadline(), .is_clearing_up = true};
  for (const codec::TransactionName& name : *names) {
    for (const std::string& anchor : codec::anchors_of(name)) {
      const codec::ForgetStep step{.keyspace = name.anchor.keyspace,
                                   .key = anchor,
                                   .id = name.id,
                                   .is_parallel_commit = !name.witnesses.empty()};
      request.operations.push_back(step.encode());
    }
  }
  run_round(*this, std::move(request), [held = std::move(names)](const RoundOutcome&) {});
}

}  // namespace ostraka::txn
