// Administrative requests about keyspaces. A change is validated as a whole
// (keyspace_changes.h), written, awaited in the shards, and then rendered.
#include "cluster/admin/api/database_requests.h"
#include "cluster/admin/api/handlers.h"
#include "cluster/admin/api/keyspace_changes.h"
#include "cluster/admin/api/keyspace_preview.h"
#include "cluster/admin/api/replication_change.h"
#include "cluster/admin/api/retention.h"
#include "cluster/admin/api/standby_guard.h"
#include "cluster/admin/views/keyspace_view.h"
#include "cluster/json_text.h"
#include "cluster/migration/migration_records.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/standby/service.h"
#include "cluster/version_check.h"
#include "codec/command/cache_text.h"
#include "gateway/resp/changes/group_state.h"
#include "model/cache_lookup.h"
#include "model/replication_descriptor.h"
#include "routing/changes/shards.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr base::Duration kLeaderPollInterval = base::Duration::milliseconds(20);
constexpr base::Duration kLeadersLimit = base::Duration::seconds(5);
// For the waits for retention settings. The whole request has ten seconds.
constexpr base::Duration kKeyspaceRequestLimit = base::Duration::seconds(9);

bool is_usable(const RequestContext::Parts& parts, const KeyspacePlan& created) {
  if (!model::descriptor_of(created.record.replication).has_shards) {
    return parts.rings.is_known_to_all(created.record.id);
  }
  return std::ranges::none_of(created.new_shards, [&parts](model::ShardId shard) {
    return parts.reports.leader_of(shard).is_none();
  });
}

// One attempt to change the directory. For a new keyspace, it returns once clients can use it.
port::Task<base::Result<KeyspacePlan>> plan_and_write(RequestContext* context,
                                                      const KeyspaceRequest* request,
                                                      cluster::ReadDirectory now) {
  OSTRAKA_CO_ASSIGN(KeyspacePlan plan, plan_change(*context, *request, now.directory));
  if (plan.change.empty() || request->is_dry_run) {
    co_return plan;
  }
  if (!request->creates) {
    OSTRAKA_CO_TRY(check_confirmed(*request, plan));
  }
  const base::Instant leaders_deadline = context->now() + kLeadersLimit;
  if (request->reshards()) {
    OSTRAKA_CO_TRY(co_await context->write(std::move(now), plan.change));
  } else {
    OSTRAKA_CO_TRY(co_await context->parts().directory.change(std::move(now), plan.change));
  }
  while (request->creates && !is_usable(context->parts(), plan) &&
         context->now() < leaders_deadline) {
    if (!co_await context->pause(kLeaderPollInterval)) {
      break;
    }
  }
  co_return plan;
}

port::Task<base::Status> write_size_limit(RequestContext* context, const KeyspaceRequest* request,
                                          model::CacheId cache) {
  base::Status status = co_await port::completion<base::Status>([&](const auto& done) {
    context->cache_limits().change(cache.keyspace, *request->size_limit, done);
  });
  if (!status.has_value() && request->fields.size() > 1) {
    status.error().context +=
        request->creates ? "; the keyspace was created" : "; the other settings were changed";
  }
  co_return status;
}

// The view lacks the usage if a shard does not answer.
port::Task<> add_size_limit(RequestContext* context, const KeyspaceRequest* request,
                            KeyspacePlan* plan) {
  cluster::CacheLimits& limits = context->cache_limits();
  const model::CacheLimit limit = limits.limit_of(model::cache_id_of(plan->record).keyspace);
  if (limit != model::CacheLimit() || request->size_limit.has_value()) {
    plan->view["maxmemory"] = limit.bytes;
    plan->view["maxmemory_policy"] = codec::eviction_policy_name(limit.policy);
  }
  const auto serving = context->parts().router.database(plan->record.database);
  if (limit.bytes == 0 || !serving.has_value()) {
    co_return;
  }
  const auto usage = co_await port::completion<base::Result<cluster::CacheUsage>>(
      [&](const auto& done) { limits.usage(serving->keyspace, done); });
  if (usage.has_value()) {
    plan->view["used_bytes"] = usage->used_bytes;
    plan->view["used_bytes_exact"] = usage->is_measured;
    plan->view["evicted_keys"] = usage->evicted_keys;
    plan->view["full_shards"] = usage->full_shards;
  }
}

port::Task<Reply> await_and_render(RequestContext* context, const KeyspaceRequest* request,
                                   KeyspacePlan plan, base::Instant deadline) {
  co_await await_history(context, request, &plan, deadline);
  co_await await_change_stream(context, request, &plan, deadline);
  co_await await_replication(context, request, &plan, deadline);
  co_await add_size_limit(context, request, &plan);
  co_return cluster::to_text(plan.view);
}

port::Task<Reply> change_keyspace(RequestContext* context, base::Result<KeyspaceRequest> parsed) {
  const base::Instant deadline = context->now() + kKeyspaceRequestLimit;
  OSTRAKA_CO_ASSIGN(const KeyspaceRequest request, std::move(parsed));
  OSTRAKA_CO_ASSIGN(KeyspacePlan plan,
                    co_await context->attempt(std::bind_front(plan_and_write, context, &request)));
  if (request.is_dry_run) {
    co_return cluster::to_text(preview_of(plan));
  }
  if (plan.record.partition == model::Partition::unsharded) {
    OSTRAKA_CO_TRY(co_await write_unsharded_retention(context, &request, plan.record, deadline));
  }
  if (request.size_limit.has_value()) {
    OSTRAKA_CO_TRY(co_await write_size_limit(context, &request, model::cache_id_of(plan.record)));
  }
  co_return co_await await_and_render(context, &request, std::move(plan), deadline);
}

// A failure only leaves unused rows in the meta shard, because keyspace IDs are never reused.
port::Task<> remove_change_groups(RequestContext* context, changes::Keyspace dropped) {
  constexpr base::Duration kLimit = base::Duration::seconds(5);
  if (context->version() >= model::kClusterVersionChangeStreams) {
    const router::ShardClient client(context->parts().router);
    co_await client.call(gateway::resp::GroupState(dropped).remove(), context->now() + kLimit);
  }
}

}  // namespace

port::Task<Reply> create_keyspace(RequestContext* context, std::string body) {
  OSTRAKA_CO_TRY(co_await port::completion<base::Result<bool>>(
      [&](const auto& done) { context->parts().standby.refresh_inventory(done); }));
  co_return co_await change_keyspace(
      context, parse_keyspace_request(body, /*creates=*/true, context->version()));
}

port::Task<Reply> alter_keyspace(RequestContext* context, std::string body) {
  co_return co_await change_keyspace(
      context, parse_keyspace_request(body, /*creates=*/false, context->version()));
}

port::Task<Reply> replace_keyspace(RequestContext* context, std::string body) {
  co_return co_await change_keyspace(context, parse_replace_request(body, context->version()));
}

port::Task<Reply> show_keyspace(RequestContext* context, std::string body) {
  const base::Instant deadline = context->now() + kKeyspaceRequestLimit;
  const KeyspaceRequest request{.name = name_in(body)};
  OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory now, co_await context->parts().directory.read());
  OSTRAKA_CO_ASSIGN(KeyspacePlan plan, plan_show(*context, request.name, now.directory));
  co_return co_await await_and_render(context, &request, std::move(plan), deadline);
}

port::Task<Reply> drop_keyspace(RequestContext* context, std::string body,
                                cluster::ReadDirectory now) {
  const std::string name = name_in(body);
  if (const auto number = default_database_named(now.directory, name); number.has_value()) {
    co_return base::fail(base::ErrorCode::invalid_argument,
                         fmt::format("database {0} cannot be dropped: FLUSHDB empties it, and "
                                     "'ostraka keyspace alter {0} --partition whole' unshards it",
                                     *number));
  }
  const model::KeyspaceRecord* keyspace = find_keyspace(now.directory, name);
  if (keyspace == nullptr) {
    co_return not_found_error("keyspace", name);
  }
  OSTRAKA_CO_TRY(check_may_drop(now.directory, *keyspace));
  const model::KeyspaceRecord* const owner = cluster::migration_of(now.directory, *keyspace);
  if (owner != nullptr && owner != keyspace && cluster::is_cancelled(*owner)) {
    // A controller of the last release expects the target until the cancellation has ended.
    OSTRAKA_CO_TRY(cluster::require_version(context->version(), model::kClusterVersionReopening,
                                            "dropping the copy of a cancelled change needs"));
  } else if (owner != nullptr && owner != keyspace) {
    co_return base::fail(base::ErrorCode::invalid_argument,
                         fmt::format("'{}' is the target of a running change: cancel that with "
                                     "'ostraka keyspace alter {} --cancel'",
                                     name, owner->name));
  }
  OSTRAKA_CO_TRY(cluster::check_holds_no_store(now.directory, keyspace->database,
                                               cluster::DatabaseChange::drop));
  const changes::Keyspace dropped{
      .id = keyspace->id, .database = keyspace->database, .origin = origin_of(*keyspace)};
  const bool is_database = !is_hidden(*keyspace);
  const auto shards = std::ranges::count(now.directory.shards, keyspace->id,
                                         [](const auto& shard) { return shard.bounds.keyspace; });
  cluster::DirectoryChange change;
  (is_database ? cluster::remove_database : cluster::remove_keyspace)(now.directory, *keyspace,
                                                                      change);
  OSTRAKA_CO_TRY(co_await context->parts().directory.change(std::move(now), std::move(change)));
  if (is_database) {
    context->tasks().spawn(remove_change_groups(context, dropped));
  }
  co_return cluster::to_text(Json{{"dropped", name}, {"shards", shards}});
}

Reply list_keyspaces(const RequestContext& context, const model::Directory& directory) {
  const RequestContext::Parts& parts = context.parts();
  Json view{{"keyspaces", Json::array()}};
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    std::size_t shards = 0;
    std::size_t led = 0;
    std::uint64_t operations = 0;
    for (const model::ShardRecord& shard : directory.shards) {
      if (shard.bounds.keyspace != keyspace.id || shard.expected || shard.merged) {
        continue;
      }
      ++shards;
      if (const cluster::ReceivedShardReport* heard = parts.reports.recent_report(shard.id)) {
        ++led;
        operations += heard->report.operations;
      }
    }
    Json row = definition_of(keyspace);
    row["shards"] = shards;
    row["led"] = led;
    row["operations"] = operations;
    if (row.contains("move")) {
      row["moving"] =
          fmt::format("to {}: {}", row["move"].value("to", ""), row["move"].value("step", ""));
    }
    view[is_hidden(keyspace) ? "hidden_keyspaces" : "keyspaces"].push_back(std::move(row));
  }
  return cluster::to_text(view);
}

}  // namespace ostraka::admin
