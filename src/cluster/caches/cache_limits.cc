#include "cluster/caches/cache_limits.h"

#include "base/assert.h"
#include "cluster/shared_storage/store_definition.h"
#include "model/cache_lookup.h"
#include "model/shard.h"
#include "port/task/combine.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kCacheChangeLimit = base::Duration::seconds(4);
constexpr base::Duration kCacheUsageLimit = base::Duration::seconds(1);
constexpr base::Duration kAskCacheShardAgain = base::Duration::milliseconds(20);
constexpr std::size_t kShareWritesMax = 64;

using CacheStatuses = std::vector<codec::CacheShardStatus>;

// What the shards must have after a change.
struct CachePlan {
  struct Target {
    model::KeyspaceId keyspace;
    CacheLayout layout = {};
  };

  model::CacheRecord record = {};
  std::vector<Target> targets = {};  // empty: the database never had a limit, and gets none
  DirectoryChange directory_change = {};
};

base::Result<CachePlan> plan_cache_change(const CacheLimits::Parts& parts,
                                          const model::Directory& directory,
                                          model::KeyspaceId database, const CacheChange& change) {
  const std::optional<model::CacheId> id = model::cache_id_of(directory, database);
  if (!id.has_value()) {
    return base::fail(base::ErrorCode::not_found, "the keyspace no longer exists");
  }
  const model::CacheRecord old = model::cache_record_of(directory, *id);
  CachePlan plan;
  if (old.version == 0 && change.keeps_defaults()) {
    return plan;
  }
  const model::KeyspaceRecord* const keyspace = model::keyspace_of(directory, *id);
  plan.record = {.id = *id, .version = old.version, .limit = change.applied_to(old.limit)};
  if (plan.record.limit.policy != model::EvictionPolicy::noeviction) {
    OSTRAKA_TRY(check_holds_no_store(
        directory, keyspace != nullptr ? keyspace->database : id->keyspace.value() - 1,
        DatabaseChange::eviction));
  }
  if (keyspace != nullptr) {
    plan.targets.push_back({keyspace->id, cache_layout_of(directory, *keyspace)});
  }
  if (!model::is_partitioned(id->keyspace)) {  // the database may return to the meta shard
    plan.targets.push_back({.keyspace = id->keyspace});
  }
  if (plan.record == old) {
    return plan;  // an earlier attempt may not have reached all shards
  }
  const replica::Replica* const meta_shard = parts.store.find(model::kMetaShard);
  OSTRAKA_TRY(check_cache_change(
      keyspace, meta_shard == nullptr ? model::ClusterVersion() : meta_shard->cluster_version()));
  // The time keeps versions rising even if an unsafe recovery has lost the latest record.
  const std::int64_t now_ms = parts.router.log_time_now().as_milliseconds();
  plan.record.version =
      std::max(old.version + 1, static_cast<std::uint64_t>(std::max<std::int64_t>(now_ms, 0)));
  plan.directory_change.put(plan.record);
  plan.directory_change.set_frees_space();
  return plan;
}

// Repeats until all shards have answered. It does not use the shard map, whose stale entries would
// count a merged shard twice.
port::Task<CacheStatuses> collect_cache_statuses(router::Router* router,
                                                 model::KeyspaceId keyspace) {
  CacheStatuses statuses;
  const router::Broadcast request{
      .keyspaces = {keyspace},
      .encode =
          [](model::KeyspaceId id, base::ByteView position) {
            return codec::Operation{
                .code = codec::OpCode::cache_status, .keyspace = id, .key = position};
          },
      .read = [&statuses](model::KeyspaceId,
                          base::ByteView results) -> base::Result<router::ShardReply> {
        const std::optional<codec::CacheShardStatus> status = codec::read_cache_status(results);
        if (!status.has_value()) {
          return base::fail(base::ErrorCode::malformed);
        }
        statuses.push_back(*status);
        return router::ShardReply{.upper = status->upper};
      },
      .call_timeout = kCacheChangeLimit};
  const port::RetryPolicy policy{.on = port::RetryOn::any_error, .pause = kAskCacheShardAgain};
  const base::Status collected = co_await port::retry(policy, [&] {
    statuses.clear();
    return router::ShardClient(*router).call_all(request);
  });
  OSTRAKA_ASSERT(collected.has_value(), "every error is retried");
  co_return statuses;
}

// A shard ignores a share for other bounds than its own, so only its status proves that it has the
// record. Returns false at the deadline.
port::Task<bool> write_cache_shares(router::Router* router, model::CacheRecord record,
                                    CachePlan::Target target, base::Instant deadline) {
  port::Executor& executor = co_await port::ThisExecutor();
  while (true) {
    const std::optional<CacheStatuses> shards =
        co_await port::until(deadline, collect_cache_statuses(router, target.keyspace));
    if (!shards.has_value()) {
      co_return false;
    }
    std::vector<port::Task<router::ShardClient::Results>> writes;
    for (const codec::CacheShardStatus& shard : *shards) {
      if (shard.version < record.version) {
        const auto step = limit_step_for(record, target.layout, target.keyspace, shard);
        writes.push_back(router::ShardClient(*router).call(step.encode(), deadline));
      }
    }
    if (writes.empty()) {
      co_return true;
    }
    const auto written =
        co_await port::until(deadline, port::all(std::move(writes), kShareWritesMax));
    if (!written.has_value() || executor.now() >= deadline) {
      co_return false;
    }
    if (!std::ranges::all_of(*written, [](const auto& each) { return each.has_value(); })) {
      co_await port::delay(kAskCacheShardAgain);
    }
  }
}

port::Task<base::Result<CacheUsage>> sum_cache_usage(router::Router* router,
                                                     model::KeyspaceId keyspace,
                                                     base::Instant deadline) {
  const std::optional<CacheStatuses> shards =
      co_await port::until(deadline, collect_cache_statuses(router, keyspace));
  if (!shards.has_value()) {
    co_return base::fail(base::ErrorCode::deadline_exceeded,
                         "a shard of the database did not answer");
  }
  CacheUsage usage;
  for (const codec::CacheShardStatus& shard : *shards) {
    usage.add(shard);
  }
  co_return usage;
}

}  // namespace

model::CacheLimit CacheLimits::limit_of(model::KeyspaceId keyspace) const {
  const model::Directory& directory = parts_.router.map().directory();
  const std::optional<model::CacheId> id = model::cache_id_of(directory, keyspace);
  if (!id.has_value()) {
    return {};
  }
  const model::CacheRecord local = model::cache_record_of(directory, *id);
  const auto own = written_.find(*id);
  return own != written_.end() && own->second.version > local.version ? own->second.limit
                                                                      : local.limit;
}

bool CacheLimits::has_limits() const {
  return !written_.empty() || !parts_.router.map().directory().caches.empty();
}

void CacheLimits::usage(model::KeyspaceId keyspace, OnUsage on_usage) {
  tasks_.spawn(sum_cache_usage(&parts_.router, keyspace, parts_.executor.now() + kCacheUsageLimit),
               std::move(on_usage));
}

void CacheLimits::change(model::KeyspaceId keyspace, const CacheChange& change, OnDone on_done) {
  tasks_.spawn(apply_change(keyspace, change), std::move(on_done));
}

port::Task<base::Status> CacheLimits::apply_change(model::KeyspaceId keyspace, CacheChange change) {
  const base::Instant deadline = parts_.executor.now() + kCacheChangeLimit;
  std::optional<CachePlan> plan;
  const auto edit = [&](const ReadDirectory& now) -> base::Result<DirectoryChange> {
    if (plan.has_value() && parts_.executor.now() >= deadline) {  // time bounds the conflicts
      return base::fail(base::ErrorCode::stale_epoch, "the directory has changed meanwhile");
    }
    OSTRAKA_ASSIGN(plan, plan_cache_change(parts_, now.directory, keyspace, change));
    return plan->directory_change;
  };
  OSTRAKA_CO_TRY(co_await parts_.directory.update(edit));
  if (plan->targets.empty()) {
    co_return {};
  }
  written_[plan->record.id] = plan->record;
  for (const CachePlan::Target& target : plan->targets) {
    if (!co_await write_cache_shares(&parts_.router, plan->record, target, deadline)) {
      co_return base::fail(base::ErrorCode::deadline_exceeded,
                           "the size limit is stored, and takes effect in each shard as "
                           "soon as that shard has a leader");
    }
  }
  co_return {};
}

}  // namespace ostraka::cluster
