#include "routing/txn/recovery.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/txn/steps.h"
#include "routing/txn/waits.h"

#include <deque>
#include <optional>
#include <utility>

namespace ostraka::txn {
namespace {

// A new leader sees all leases as expired. This interval lets the coordinators reach it first.
constexpr base::Duration kRecoveryInterval = base::Duration::milliseconds(200);
// Per shard and inspection.
constexpr std::size_t kRecoveredMax = 4096;

codec::Resolution committed_at(codec::Timestamp timestamp) {
  OSTRAKA_ASSERT(timestamp >= codec::kUnorderedTimestamp,
                 "a committed transaction has a timestamp");
  return {.commits = true, .timestamp = timestamp};
}

// Derives the outcome from the replies to a status check; nullopt if they do not decide it. One
// record is enough. A record that was dropped with its keyspace has no reply, and counts as an
// abort.
std::optional<codec::Resolution> reported_resolution(const RoundOutcome& outcome) {
  OSTRAKA_ASSERT(!outcome.answers.empty(), "no outcome is decided without asking a shard");
  PrepareTimestamps prepared;
  bool is_in_doubt = !outcome.is_complete();
  for (const std::string& answer : outcome.answers) {
    const bool was_dropped = answer.empty() && outcome.is_complete();
    const std::optional<codec::StatusReply> reply =
        was_dropped ? codec::StatusReply{.status = codec::TxnStatus::aborted}
                    : codec::read_status_reply(answer);
    if (!reply.has_value()) {
      is_in_doubt = true;
      continue;
    }
    switch (reply->status) {
      case codec::TxnStatus::prepared:
        prepared.note({.timestamp = reply->timestamp});
        break;
      case codec::TxnStatus::committed:
        return committed_at(reply->timestamp);
      case codec::TxnStatus::aborted:
        return codec::Resolution();
    }
  }
  if (is_in_doubt) {
    return std::nullopt;
  }
  const std::optional<codec::Timestamp> timestamp = prepared.parallel_commit_timestamp();
  return timestamp.has_value() ? committed_at(*timestamp) : codec::Resolution();
}

}  // namespace

void TxnRecovery::watch(model::ShardId shard) {
  watched_.insert(shard);
  if (!std::exchange(is_inspection_scheduled_, true)) {
    coordinator_.async_calls.after(kRecoveryInterval, [this] { inspect_shards(); });
  }
}

void TxnRecovery::on_leading(model::ShardId shard) {
  const kv::StateMachine* const state = coordinator_.shards.at(shard).state();
  if (state != nullptr && state->unresolved_txns({}, 0).has_unresolved) {
    watch(shard);
  }
}

void TxnRecovery::inspect_shards() {
  is_inspection_scheduled_ = false;
  for (const model::ShardId id : std::exchange(watched_, {})) {
    router::Shard& shard = coordinator_.shards.at(id);
    if (coordinator_.context.stopped() || !shard.leads() || shard.state() == nullptr) {
      continue;
    }
    kv::UnresolvedTxns unresolved_txns =
        shard.state()->unresolved_txns(shard.log_time_now(), kRecoveredMax);
    if (unresolved_txns.has_unresolved) {
      watch(id);
      recover_all(std::move(unresolved_txns));
    }
  }
}

void TxnRecovery::recover_all(kv::UnresolvedTxns unresolved_txns) {
  for (auto& [id, keys] : unresolved_txns.expired_locks) {
    if (Action action{.transaction = id, .kind = ActionKind::expire_locks};
        in_progress_.insert(action).second) {
      coordinator_.resolve(id, std::move(keys), {.only_if_expired = true},
                           [this, action](bool /*heard*/) { in_progress_.erase(action); });
    }
  }
  for (auto& [encoded, keys] : unresolved_txns.prepared) {
    const auto name = codec::decode_txn_meta(encoded);
    if (planted(base::PlantedBug::router_cleans_unasked)) {
      coordinator_.resolve(name.value(), keys, {});
    }
    if (Action action{.transaction = encoded, .kind = ActionKind::check_status};
        name.has_value() && in_progress_.insert(action).second) {
      tasks_.spawn(check_and_resolve(*name, std::move(keys)),
                   [this, action] { in_progress_.erase(action); });
    }
  }
  for (auto& [encoded, commit] : unresolved_txns.committed) {
    const auto name = codec::decode_txn_meta(encoded);
    if (Action action{.transaction = encoded, .kind = ActionKind::finish_commit};
        name.has_value() && in_progress_.insert(action).second) {
      const auto done = [this, action] { in_progress_.erase(action); };
      if (commit.keys.size() < name->participant_keys.size() &&
          !planted(base::PlantedBug::router_forgets_by_part)) {
        tasks_.spawn(forget_after_first_part(*name), done);
      } else {
        coordinator_.finish(*name, std::move(commit.keys), commit.timestamp, done);
      }
    }
  }
  for (const std::string& encoded : unresolved_txns.aborted) {
    if (const auto name = codec::decode_txn_meta(encoded); name.has_value()) {
      coordinator_.forget(*name);
    }
  }
}

port::Task<std::optional<codec::Resolution>> TxnRecovery::check_status(codec::TxnMeta name,
                                                                       std::size_t count) {
  RoundRequest request{.deadline = coordinator_.background_deadline(),
                       .is_background_cleanup = true};
  std::deque<std::string> record_names;  // the operations point into these strings
  codec::TxnMeta record = name;
  for (const std::string& primary_key : codec::record_keys_of(name).first(count)) {
    record.primary_key.key = primary_key;
    const codec::CheckStatusStep step{
        .keyspace = name.primary_key.keyspace,
        .key = primary_key,
        .name = record_names.emplace_back(codec::encode_txn_meta(record))};
    request.operations.push_back(step.encode());
  }
  co_return reported_resolution(co_await run_round(coordinator_, std::move(request)));
}

// The transaction has committed, so the first part was prepared. It reports `aborted` only after
// its record was removed, and therefore after all keys were resolved.
port::Task<> TxnRecovery::forget_after_first_part(codec::TxnMeta name) {
  const std::optional<codec::Resolution> first = co_await check_status(name, 1);
  if (first.has_value() && !first->commits) {
    coordinator_.forget(name);
  }
}

port::Task<> TxnRecovery::check_and_resolve(codec::TxnMeta name,
                                            std::vector<codec::QualifiedKey> keys) {
  const std::optional<codec::Resolution> resolution =
      co_await check_status(name, codec::record_keys_of(name).size());
  if (!resolution.has_value()) {
    co_return;
  }
  ++coordinator_.context.counters.settled;
  co_await port::completion<bool>([&](auto done) {
    coordinator_.resolve(name, std::move(keys), *resolution, std::move(done));
  });
}

}  // namespace ostraka::txn
