#include "routing/txn/buffer/local_reads.h"

#include "codec/command/result_value.h"
#include "model/replication_descriptor.h"
#include "routing/txn/commit/round.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

// After this time the leader is asked again, so that log time advances for a long script.
constexpr base::Duration kReportAgeMax = base::Duration::milliseconds(250);
// A shard that the transaction may not need delays it at most this long.
constexpr base::Duration kVersionFetchTimeout = base::Duration::milliseconds(100);
constexpr std::size_t kFetchedVersionsMax = 256;

}  // namespace

void LocalReads::fetch_versions(const std::set<codec::QualifiedKey>& keys, base::Instant deadline,
                                port::Closure done) {
  auto asked = std::make_unique<std::vector<codec::QualifiedKey>>();
  for (const codec::QualifiedKey& key : keys) {
    if (asked->size() < kFetchedVersionsMax && newest_local_version(key).has_value()) {
      asked->push_back(key);
    }
  }
  RoundRequest request{
      .read_only = true,
      .deadline = std::min(deadline, coordinator_.context.executor.now() + kVersionFetchTimeout)};
  for (const codec::QualifiedKey& key : *asked) {
    request.operations.push_back(
        {.code = codec::OpCode::key_read_version, .keyspace = key.keyspace, .key = key.key});
    request.operations.push_back({.code = codec::OpCode::log_time, .keyspace = key.keyspace});
  }
  run_round(coordinator_, std::move(request),
            [self = shared_from_this(), held = std::move(asked),
             then = std::move(done)](const RoundOutcome& outcome) mutable {
              for (std::size_t i = 0; i < held->size(); ++i) {
                const auto version = integer_in(outcome.answers[2 * i]);
                const auto time_ms = integer_in(outcome.answers[(2 * i) + 1]);
                if (version.has_value() && time_ms.has_value()) {
                  self->note((*held)[i], {.version = *version, .time_ms = *time_ms});
                }
              }
              then();
            });
}

void LocalReads::note(const codec::QualifiedKey& key, LeaderVersion reported) {
  reports_.insert_or_assign(
      key, Report{.reported = reported, .received = coordinator_.context.executor.now()});
}

std::optional<LeaderVersion> LocalReads::find(const codec::QualifiedKey& key,
                                              bool needs_value) const {
  const auto found = reports_.find(key);
  if (found == reports_.end() ||
      coordinator_.context.executor.now() - found->second.received > kReportAgeMax) {
    return std::nullopt;
  }
  const LeaderVersion& reported = found->second.reported;
  const std::optional<std::uint64_t> newest = newest_local_version(key);
  // This only avoids asking a replica that lags. The version in the replica's reply decides.
  const bool may_have_value =
      newest.has_value() && (!needs_value || std::cmp_greater_equal(*newest, reported.version));
  return may_have_value ? std::optional(reported) : std::nullopt;
}

std::optional<std::uint64_t> LocalReads::newest_local_version(
    const codec::QualifiedKey& key) const {
  if (!model::is_partitioned(key.keyspace)) {
    return std::nullopt;
  }
  router::ShardedContext& context = coordinator_.context;
  const base::Result<router::CommandRoute> route = context.finder.find(
      context.map(),
      {.code = codec::OpCode::key_read_version, .keyspace = key.keyspace, .key = key.key});
  // After a primary-backup failover, a diverged replica may have another value at the same version.
  if (!route.has_value() || !model::descriptor_of(route->shard).uses_consensus_engine) {
    return std::nullopt;
  }
  const kv::StateMachine* const state = coordinator_.shards.at(route->shard).state();
  return state == nullptr ? std::nullopt : std::optional(state->newest_version());
}

}  // namespace ostraka::txn
