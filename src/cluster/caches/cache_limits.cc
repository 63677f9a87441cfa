#include "cluster/caches/cache_limits.h"

#include "cluster/shared_storage/store_definition.h"
#include "model/cache_lookup.h"
#include "model/shard.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kCacheChangeLimit = base::Duration::seconds(4);
constexpr base::Duration kCacheUsageLimit = base::Duration::seconds(1);
constexpr base::Duration kAskCacheShardAgain = base::Duration::milliseconds(20);

}  // namespace

struct CacheLimits::Request {
  struct Target {
    model::KeyspaceId keyspace;
    CacheLayout layout = {};
  };

  model::KeyspaceId keyspace;
  base::Instant deadline;
  OnUsage done;
  CacheChange change = {};
  model::CacheRecord record = {};    // what the shards must have; version 0: only ask them
  std::vector<Target> targets = {};  // those that remain; the last is being visited
  std::string position = {};         // of the next shard
  CacheUsage usage = {};
};

CacheLimits::CacheLimits(const Parts& parts)
    : parts_(parts),
      caller_(parts.executor, parts.router),
      timer_(parts.executor.make_timer([this] {
        for (const Shared& request : std::exchange(pausing_, {})) {
          ask_shard(request);
        }
      })) {}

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
  ask_shard(std::make_shared<Request>(Request{.keyspace = keyspace,
                                              .deadline = parts_.executor.now() + kCacheUsageLimit,
                                              .done = std::move(on_usage),
                                              .targets = {{.keyspace = keyspace}}}));
}

void CacheLimits::change(model::KeyspaceId keyspace, const CacheChange& change, OnDone on_done) {
  auto done = [on_done = std::move(on_done)](base::Result<CacheUsage> result) mutable {
    on_done(result.has_value() ? base::Status() : std::unexpected(std::move(result).error()));
  };
  read_directory(
      std::make_shared<Request>(Request{.keyspace = keyspace,
                                        .deadline = parts_.executor.now() + kCacheChangeLimit,
                                        .done = std::move(done),
                                        .change = change}));
}

void CacheLimits::read_directory(const Shared& request) {
  parts_.directory.read([this, alive = std::weak_ptr<bool>(alive_),
                         request](base::Result<ReadDirectory> now) {
    if (alive.expired()) {
      return;
    }
    now.has_value() ? store(request, *now) : request->done(std::unexpected(std::move(now).error()));
  });
}

void CacheLimits::store(const Shared& request, const ReadDirectory& now) {
  const std::optional<model::CacheId> id = model::cache_id_of(now.directory, request->keyspace);
  if (!id.has_value()) {
    request->done(base::fail(base::ErrorCode::not_found, "the keyspace no longer exists"));
    return;
  }
  const model::CacheRecord old = model::cache_record_of(now.directory, *id);
  if (old.version == 0 && request->change.keeps_defaults()) {
    request->done(CacheUsage());
    return;
  }
  const model::KeyspaceRecord* const keyspace = model::keyspace_of(now.directory, *id);
  request->record = {
      .id = *id, .version = old.version, .limit = request->change.applied_to(old.limit)};
  if (const auto unused = check_holds_no_store(
          now.directory, keyspace != nullptr ? keyspace->database : id->keyspace.value() - 1,
          DatabaseChange::eviction);
      !unused.has_value() && request->record.limit.policy != model::EvictionPolicy::noeviction) {
    request->done(std::unexpected(unused.error()));
    return;
  }
  request->targets.clear();
  if (!model::is_partitioned(id->keyspace)) {  // the database may return to the meta shard
    request->targets.push_back({.keyspace = id->keyspace});
  }
  if (keyspace != nullptr) {
    request->targets.push_back({keyspace->id, cache_layout_of(now.directory, *keyspace)});
  }
  if (request->record == old) {  // an earlier attempt may not have reached all shards
    written_[*id] = old;
    ask_shard(request);
    return;
  }
  const replica::Replica* const meta_shard = parts_.store.find(model::kMetaShard);
  if (const base::Status allowed =
          check_cache_change(keyspace, meta_shard == nullptr ? model::ClusterVersion()
                                                             : meta_shard->cluster_version());
      !allowed.has_value()) {
    request->done(std::unexpected(allowed.error()));
    return;
  }
  // The time keeps versions rising even if an unsafe recovery has lost the latest record.
  const std::int64_t now_ms = parts_.router.log_time_now().as_milliseconds();
  request->record.version =
      std::max(old.version + 1, static_cast<std::uint64_t>(std::max<std::int64_t>(now_ms, 0)));
  DirectoryChange change;
  change.put(request->record);
  change.set_frees_space();
  parts_.directory.change(
      now, change, [this, alive = std::weak_ptr<bool>(alive_), request](base::Status stored) {
        if (alive.expired()) {
          return;
        }
        if (stored.has_value()) {
          written_[request->record.id] = request->record;
          ask_shard(request);
        } else if (stored.error().code == base::ErrorCode::stale_epoch &&
                   parts_.executor.now() < request->deadline) {
          read_directory(request);
        } else {
          request->done(std::unexpected(std::move(stored).error()));
        }
      });
}

void CacheLimits::ask_shard(const Shared& request) {
  if (request->targets.empty()) {
    request->done(request->usage);
    return;
  }
  if (parts_.executor.now() >= request->deadline) {
    request->done(base::fail(base::ErrorCode::deadline_exceeded,
                             request->record.version == 0
                                 ? "a shard of the database did not answer"
                                 : "the size limit is stored, and takes effect in each shard as "
                                   "soon as that shard has a leader"));
    return;
  }
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::cache_status,
               .keyspace = request->targets.back().keyspace,
               .key = request->position});
  caller_.ask(
      std::move(command), request->deadline,
      [this, request](const base::Result<std::string>& results) { on_status(request, results); });
}

void CacheLimits::on_status(const Shared& request, const base::Result<std::string>& results) {
  const std::optional<codec::CacheShardStatus> shard =
      results.has_value() ? codec::read_cache_status(*results) : std::nullopt;
  if (!shard.has_value()) {  // the router may not know a new keyspace yet
    pause(request);
    return;
  }
  if (shard->version < request->record.version) {
    const Request::Target& target = request->targets.back();
    codec::CommandBuilder command;
    command.add(limit_step_for(request->record, target.layout, target.keyspace, *shard).encode());
    caller_.ask(std::move(command), request->deadline,
                [this, request](const base::Result<std::string>& written) {
                  written.has_value() ? ask_shard(request) : pause(request);
                });
    return;
  }
  request->usage.add(*shard);
  request->position = shard->upper;
  if (request->position.empty()) {
    request->targets.pop_back();
  }
  ask_shard(request);
}

void CacheLimits::pause(const Shared& request) {
  pausing_.push_back(request);
  if (pausing_.size() == 1) {
    timer_->arm(parts_.executor.now() + kAskCacheShardAgain);
  }
}

}  // namespace ostraka::cluster
