#include "cluster/admin/api/replication_change.h"

#include "cluster/admin/views/keyspace_view.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/keyspace_settings/settings.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/version_check.h"
#include "port/task/combine.h"
#include "routing/leaderless/membership/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array kFieldsInPlace{"mode", "sync", "alone_after_ms", "read_quorum",
                                    "write_quorum"};
constexpr base::Duration kReplicationWaitLimit = base::Duration::seconds(3);
constexpr base::Duration kReplicationPollInterval = base::Duration::milliseconds(50);

bool is_performance(const model::KeyspaceRecord& keyspace) {
  return model::has_mode(keyspace.replication, model::BackupMode::performance);
}

base::Status check_may_lose_writes(const model::KeyspaceRecord& before,
                                   const model::KeyspaceRecord& after) {
  if (before.changes_ms != 0 || after.changes_ms != 0) {
    return cluster::invalid_field(
        "a keyspace with a change stream cannot enter performance mode, in which a failover may "
        "lose writes that the stream has delivered: set 'changes_ms' to 0 first");
  }
  if (before.database < router::kDefaultDatabases) {
    return cluster::invalid_field("databases 0 to 15 cannot be in performance mode");
  }
  if (before.phase != model::MigrationPhase::serving) {
    return cluster::invalid_field(
        "a keyspace cannot enter performance mode while it is being copied: wait for the copy to "
        "end, or cancel it");
  }
  return {};
}

// A pair takes the set of replicated keyspaces from their IDs, so a keyspace cannot join or leave
// that set.
base::Status check_is_unpaired(const model::Directory& directory) {
  OSTRAKA_ASSIGN(const standby::RoleRecord record, standby::decode_role_record(directory.standby));
  if (record.is_paired() || record.state.is_opening) {
    return cluster::invalid_field(
        "a keyspace cannot enter or leave performance mode while the cluster is paired with a "
        "standby, which does not replicate that mode: see 'ostraka standby detach --help'");
  }
  return {};
}

base::Status prepare_ring(const model::KeyspaceRecord& before, model::KeyspaceRecord& after) {
  OSTRAKA_ASSIGN(leaderless::Layout layout, leaderless::decode_layout(before.ring));
  const std::size_t nodes = layout.nodes(layout.next).size();
  const auto is_too_high = [nodes](std::size_t was, std::size_t is) {
    return is > std::max(was, nodes);
  };
  if (is_too_high(before.replication.read_quorum, after.replication.read_quorum) ||
      is_too_high(before.replication.write_quorum, after.replication.write_quorum)) {
    return base::fail(
        base::ErrorCode::no_quorum,
        fmt::format("a quorum cannot exceed the {} nodes of the ring: add nodes first", nodes));
  }
  after.ring = encode(leaderless::with_own_quorums(std::move(layout), before.replication));
  return {};
}

// How many shards, or owners of the ring, are ready. None if the settings are in force.
std::optional<cluster::ChangeProgress> progress_of(const RequestContext& context,
                                                   const model::Directory& directory,
                                                   const model::KeyspaceRecord& keyspace) {
  if (keyspace.replication.kind == model::ReplicationKind::leaderless) {
    return context.parts().rings.quorum_progress(keyspace);
  }
  cluster::ChangeProgress progress;
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace == keyspace.id && shard.primary_config) {
      ++progress.total;
      progress.done += shard.primary_config->rules == keyspace.replication ? 1U : 0U;
    }
  }
  return progress.done == progress.total ? std::nullopt : std::optional(progress);
}

}  // namespace

base::Status plan_replication_change(const RequestContext& context,
                                     const model::Directory& directory,
                                     const model::KeyspaceRecord& before,
                                     model::KeyspaceRecord& after) {
  if (after.replication != before.replication) {
    OSTRAKA_TRY(cluster::require_version(context.version(), model::kClusterVersionKeyspaceChanges,
                                         "changing the replication settings needs"));
  }
  if (is_performance(after) && !is_performance(before)) {
    OSTRAKA_TRY(check_may_lose_writes(before, after));
  }
  if (is_performance(after) != is_performance(before)) {
    OSTRAKA_TRY(check_is_unpaired(directory));
  }
  if (after.changes_ms != 0 && cluster::may_lose_writes(before, directory.shards)) {
    return cluster::invalid_field(
        "a change stream can start only when all shards have left performance mode: change 'mode' "
        "first, and wait until it is in force");
  }
  const bool changes_quorums = after.replication.kind == model::ReplicationKind::leaderless &&
                               after.replication != before.replication;
  return changes_quorums ? prepare_ring(before, after) : base::Status();
}

void add_replication_change(const RequestContext& context, const model::Directory& directory,
                            const model::KeyspaceRecord& keyspace, Json& view) {
  const std::optional<cluster::ChangeProgress> progress = progress_of(context, directory, keyspace);
  if (!progress.has_value()) {
    return;
  }
  Json& change = view["replication_change"];
  change = {{"done", progress->done}, {"total", progress->total}};
  const Json in_force = cluster::keyspace_settings::view_of(as_in_force(keyspace, directory));
  for (const char* const field : kFieldsInPlace) {
    if (in_force.contains(field)) {
      change["in_force"][field] = in_force[field];
    }
  }
}

port::Task<> await_replication(RequestContext* context, const KeyspaceRequest* request,
                               KeyspacePlan* plan, base::Instant deadline) {
  const auto is_set = [request](const char* field) { return request->sets(field); };
  // A copy creates its shards with the settings.
  const bool copies = request->reshards() && plan->view.contains("move");
  if (request->creates || copies || std::ranges::none_of(kFieldsInPlace, is_set)) {
    co_return;
  }
  deadline = std::min(deadline, context->now() + kReplicationWaitLimit);
  plan->view["replication_in_force"] = false;
  for (bool polls = true; polls;
       polls = co_await context->pause(kReplicationPollInterval) && context->now() < deadline) {
    const auto read = co_await port::until(deadline, context->parts().directory.read());
    if (!read.has_value() || !read->has_value()) {
      continue;
    }
    const model::Directory& directory = (*read)->directory;
    const std::vector<model::KeyspaceRecord>& keyspaces = directory.keyspaces;
    const auto keyspace = std::ranges::find(keyspaces, plan->record.id, &model::KeyspaceRecord::id);
    plan->view.erase("replication_change");
    if (keyspace == keyspaces.end() || keyspace->replication != plan->record.replication) {
      co_return;  // another request has dropped or altered it
    }
    add_replication_change(*context, directory, *keyspace, plan->view);
    if (!plan->view.contains("replication_change")) {
      plan->view["replication_in_force"] = true;
      co_return;
    }
  }
}

}  // namespace ostraka::admin
