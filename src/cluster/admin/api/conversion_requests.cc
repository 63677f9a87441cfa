#include "cluster/admin/api/conversion_requests.h"

#include "cluster/admin/api/standby_guard.h"
#include "cluster/admin/views/keyspace_view.h"
#include "cluster/directory/change_stream_definition.h"
#include "cluster/directory/conversion_definition.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/restore_loss.h"
#include "cluster/keyspace_settings/settings.h"
#include "cluster/migration/migration_obstacles.h"
#include "cluster/migration/migration_records.h"
#include "cluster/placement/placement.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/version_check.h"
#include "codec/cluster/migration_fence.h"
#include "model/cache_lookup.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;
using cluster::invalid_field;
using model::KeyspaceRecord;
using model::MigrationPhase;
namespace settings = cluster::keyspace_settings;

std::unexpected<base::Error> already_migrating(const KeyspaceRecord& keyspace) {
  if (cluster::is_cancelled(keyspace)) {
    return invalid_field(fmt::format(
        "a cancelled change of '{0}' has not ended yet: see 'ostraka keyspace show {0}'",
        keyspace.name));
  }
  return invalid_field(
      fmt::format("another change of '{0}' is running: wait for it, or run 'ostraka keyspace alter "
                  "{0} --cancel'",
                  keyspace.name));
}

base::Status check_may_begin(const RequestContext& context, const model::Directory& directory,
                             const KeyspaceRecord& source, bool replaces) {
  OSTRAKA_TRY(cluster::require_version(context.version(), model::kClusterVersionKeyspaceChanges,
                                       "this change of a keyspace needs"));
  OSTRAKA_TRY(check_may_convert(directory));
  OSTRAKA_TRY(cluster::check_may_migrate(directory, source));
  // A cancellation does not end while a shard is lost, and a replacement is the way out of that.
  const bool takes_over =
      replaces && cluster::is_source(source.phase) && cluster::is_cancelled(source);
  return source.progress.empty() || takes_over ? base::Status() : already_migrating(source);
}

// What belongs to the database must also work in its next keyspace.
base::Status check_fits_database(const model::Directory& directory, const KeyspaceRecord& source,
                                 const KeyspaceRecord& target) {
  OSTRAKA_TRY(cluster::check_may_migrate(directory, target));
  OSTRAKA_TRY(cluster::check_store_exists(directory, target));
  if (!target.store.empty()) {
    if (model::cache_record_of(directory, model::cache_id_of(source)).limit.bytes != 0) {
      return invalid_field(
          "a keyspace with shared storage cannot have a size limit: remove it first");
    }
    OSTRAKA_TRY(cluster::check_holds_no_store(directory, source.database,
                                              cluster::DatabaseChange::shared_storage));
  }
  if (target.partition != model::Partition::slots && source.partition == model::Partition::slots &&
      std::ranges::any_of(directory.nodes, [&source](const model::NodeRecord& node) {
        return node.cluster_addresses.contains(source.name);
      })) {
    return invalid_field(fmt::format(
        "'{}' has a Redis Cluster address, which needs slots: restart the nodes without it first",
        source.name));
  }
  return {};
}

KeyspacePlan plan_of_source(const KeyspaceRecord& source, KeyspaceRecord after) {
  return {.record = source, .view = definition_of(source), .after = std::move(after)};
}

base::Result<KeyspacePlan> begin_conversion(const RequestContext& context,
                                            const KeyspaceRequest& request, KeyspaceRecord source,
                                            cluster::KeyspaceDefinition target,
                                            model::Directory& directory) {
  OSTRAKA_TRY(check_may_begin(context, directory, source, /*replaces=*/false));
  for (const auto& [field, value] : request.fields.items()) {
    // They would take effect only at the cutover, and not at all after a cancellation.
    if (const settings::Setting* const setting = settings::find(field);
        setting != nullptr && setting->standby == settings::Standby::followed) {
      return invalid_field(fmt::format("'{}' changes without a copy: set it separately", field));
    }
  }
  OSTRAKA_TRY(check_fits_database(directory, source, target.record));
  OSTRAKA_TRY(context.adapt_to_cluster(target.record, /*is_new=*/false));
  target.record.succession = cluster::succession_after(source, target.record.partition);
  OSTRAKA_ASSIGN(const auto members, context.parts().controller.choose_initial_members(
                                         directory, target.record, target.split_points.size() + 1));
  const cluster::NewKeyspace added = cluster::add_keyspace(directory, target, members);
  source.phase = MigrationPhase::emptying;
  source.succession.target = added.record.id;
  source.progress = codec::encode_progress({.bytes_per_second = request.copy_rate});
  KeyspacePlan plan = plan_of_source(source, added.record);
  OSTRAKA_TRY(check_space(context, directory, source, added.record, plan));
  plan.change.put(source);
  plan.change.put(cluster::hidden_for(source, added.record, MigrationPhase::filling));
  for (const model::ShardRecord& shard : added.shards) {
    plan.change.put(shard);
  }
  return plan;
}

base::Result<const KeyspaceRecord*> find_replacement(const model::Directory& directory,
                                                     const KeyspaceRecord& replaced,
                                                     const std::string& name) {
  const auto found = std::ranges::find(directory.keyspaces, name, &KeyspaceRecord::name);
  if (found == directory.keyspaces.end()) {
    return not_found_error("keyspace", name);
  }
  if (found->id == replaced.id) {
    return invalid_field("a keyspace cannot replace itself");
  }
  if (found->database < router::kDefaultDatabases) {
    return invalid_field("databases 0 to 15 keep their numbers, so they cannot replace a keyspace");
  }
  const bool is_content =
      found->phase == MigrationPhase::replaced || cluster::is_abandoned_target(directory, *found);
  if (is_hidden(*found) && (!is_content || database_of(*found) != replaced.database)) {
    return invalid_field(fmt::format("'{}' is no earlier content of '{}'", name, replaced.name));
  }
  if (!found->progress.empty()) {
    return already_migrating(*found);
  }
  return &*found;
}

base::Status check_can_close(const RequestContext& context, const model::Directory& directory,
                             const KeyspaceRecord& replaced) {
  const model::NodeId absent =
      cluster::absent_holder(context.parts().controller.cluster_info_of(directory), replaced.id);
  if (absent.is_none()) {
    return {};
  }
  return invalid_field(fmt::format(
      "'{0}' does not answer, and may still serve a shard of '{1}' to its own clients: start it, "
      "or stop it for good and run 'ostraka node remove {0} --force'",
      context.name_of(absent), replaced.name));
}

// The shards of the replacement ignore a version below that of their former limit.
void keep_size_limit(const model::Directory& directory, const KeyspaceRecord& replaced,
                     const KeyspaceRecord& replacement, cluster::DirectoryChange& change) {
  model::CacheRecord kept = model::cache_record_of(directory, model::cache_id_of(replaced));
  const model::CacheRecord own = model::cache_record_of(directory, model::cache_id_of(replacement));
  if (own.version != 0 && own.id != kept.id) {
    kept.version = std::max(kept.version, own.version) + 1;
    change.put(kept);
    change.remove(own.id);
  }
}

// The copy of a cancelled change may have keys that no other keyspace has.
void keep_abandoned_target(model::Directory& directory, const KeyspaceRecord& replaced,
                           cluster::DirectoryChange& change) {
  const KeyspaceRecord* const copy = cluster::record_with_id(directory, replaced.succession.target);
  if (copy != nullptr && copy->phase == MigrationPhase::filling) {
    KeyspaceRecord kept = cluster::hidden_for(replaced, *copy, MigrationPhase::replaced);
    kept.succession.closed_at = cluster::kNeverServed;
    change.put(kept);
  } else {
    cluster::release_target(directory, replaced, change);
  }
}

std::uint64_t bytes_of(const RequestContext& context, const placement::ClusterInfo& cluster_info,
                       const KeyspaceRecord& keyspace) {
  if (keyspace.partition == model::Partition::unsharded) {
    return context.parts()
        .store.find(model::kMetaShard)
        ->state_machine()
        .approximate_bytes(cluster::unsharded_keyspace_of(keyspace.database));
  }
  std::uint64_t bytes = 0;
  for (const placement::ShardInfo& shard : cluster_info.shards) {
    bytes += shard.keyspace == keyspace.id ? shard.bytes : 0;
  }
  return bytes;
}

}  // namespace

base::Result<std::optional<KeyspacePlan>> plan_conversion(const RequestContext& context,
                                                          const KeyspaceRequest& request,
                                                          const KeyspaceRecord& source,
                                                          model::Directory& directory) {
  OSTRAKA_ASSIGN(cluster::KeyspaceDefinition target,
                 cluster::define_target(directory, source, request.fields));
  const bool has_layout = cluster::has_layout_of(directory, source, target, request.fields);
  if (!cluster::is_converting(source)) {
    if (has_layout) {
      return std::nullopt;
    }
    return begin_conversion(context, request, source, std::move(target), directory);
  }
  const codec::MigrationProgress progress =
      codec::decode_progress(source.progress).value_or(codec::MigrationProgress());
  if (has_layout && !progress.is_replacement) {
    return plan_cancellation(context, source, directory);
  }
  if (progress.is_rolled_back || progress.is_replacement ||
      !cluster::has_layout_of(directory,
                              *cluster::record_with_id(directory, source.succession.target), target,
                              request.fields)) {
    return already_migrating(source);
  }
  return plan_of_source(source, std::move(target.record));
}

base::Result<KeyspacePlan> plan_cancellation(const RequestContext& context,
                                             const KeyspaceRecord& keyspace,
                                             model::Directory& directory) {
  std::optional<codec::MigrationProgress> progress = codec::decode_progress(keyspace.progress);
  if (!is_migrating(keyspace) || !progress.has_value()) {
    return invalid_field(fmt::format("'{}' is not being copied", keyspace.name));
  }
  const bool can_reopen = context.version() >= model::kClusterVersionReopening;
  if (cluster::is_switching(keyspace.phase) && !can_reopen) {
    return base::fail(
        base::ErrorCode::busy,
        fmt::format("database {} is being switched over, and cancelling that needs cluster version "
                    "{}: wait for it, or upgrade all nodes and remove those that are lost",
                    keyspace.database, model::kClusterVersionReopening.value()));
  }
  if (progress->is_rolled_back) {
    return plan_of_source(keyspace, keyspace);
  }
  KeyspaceRecord record = cluster::as_cancelled(keyspace);
  // A node counts as alive for seconds after its failure, and so does its last report.
  const auto may_be_lost = [&](const placement::ShardInfo& shard) {
    return shard.keyspace == keyspace.id &&
           (shard.leader.is_none() || !context.parts().reports.is_connected(shard.leader));
  };
  const bool may_be_only_copy =
      cluster::is_source(keyspace.phase) && !progress->is_replacement &&
      std::ranges::any_of(context.parts().controller.cluster_info_of(directory).shards,
                          may_be_lost);
  if (keyspace.phase == MigrationPhase::handing_back &&
      (!cluster::is_converting(keyspace) || may_be_only_copy)) {
    // The meta shard may serve already, or the copy may be complete. Only the next run can tell.
    progress->epoch = 0;
    progress->is_rolled_back = true;
    record.phase = keyspace.phase;
    record.progress = codec::encode_progress(*progress);
  }
  KeyspacePlan plan = plan_of_source(record, record);
  plan.change.set_frees_space();  // the copy may have filled the disks
  plan.change.put(record);
  if (can_reopen && !may_be_only_copy) {
    cluster::release_target(directory, keyspace, plan.change);
  }
  return plan;
}

base::Result<KeyspacePlan> plan_replacement(const RequestContext& context,
                                            const KeyspaceRequest& request,
                                            const KeyspaceRecord& replaced,
                                            model::Directory& directory) {
  OSTRAKA_TRY(check_may_begin(context, directory, replaced, /*replaces=*/true));
  OSTRAKA_ASSIGN(const KeyspaceRecord* const found,
                 find_replacement(directory, replaced, *request.replacement));
  OSTRAKA_TRY(check_fits_database(directory, replaced, *found));
  OSTRAKA_TRY(check_can_close(context, directory, replaced));
  if (std::ranges::binary_search(directory.settings.restoring, database_of(*found))) {
    return invalid_field(
        fmt::format("the restore of '{}' has not finished: resume it first", found->name));
  }
  for (const std::uint32_t database : {replaced.database, database_of(*found)}) {
    OSTRAKA_TRY(cluster::check_holds_no_store(directory, database, cluster::DatabaseChange::drop));
  }
  KeyspaceRecord target = *found;
  target.succession = cluster::succession_after(replaced, target.partition);
  target.succession.continues_unsharded = false;
  target.succession.lineage = directory.next_keyspace;
  directory.next_keyspace = model::KeyspaceId(directory.next_keyspace.value() + 1);
  KeyspaceRecord source = replaced;
  source.phase = MigrationPhase::handing_back;
  source.succession.target = target.id;
  const bool keeps_number =
      context.version() >= model::kClusterVersionReopening && !is_hidden(*found);
  source.progress = codec::encode_progress(
      {.is_replacement = true, .replacement_database = keeps_number ? found->database : 0});
  KeyspacePlan plan = plan_of_source(source, target);
  plan.after->name = source.name;
  plan.after->database = source.database;
  if (cluster::is_abandoned_target(directory, *found) ||
      found->succession.closed_at == cluster::kNeverServed) {
    plan.loss = fmt::format(
        "'{}' is an unfinished copy: it lacks keys and later writes, and a large value may be "
        "incomplete",
        found->name);
  }
  plan.view["replaced_as"] = cluster::hidden_for(source, source, MigrationPhase::replaced).name;
  plan.change.put(source);
  KeyspaceRecord hidden = cluster::hidden_for(source, target, MigrationPhase::taking_over);
  // A cancellation restores the name from this.
  hidden.name = fmt::format("{}~{}", as_served(target).name, target.id.value());
  plan.change.put(hidden);
  if (replaced.succession.target != target.id) {
    keep_abandoned_target(directory, replaced, plan.change);
  }
  keep_size_limit(directory, replaced, *found, plan.change);
  if (std::ranges::binary_search(directory.settings.restoring, replaced.database)) {
    cluster::note_lost_restore(directory, plan.change);
  }
  if (!is_hidden(*found)) {
    cluster::remove_hidden_keyspaces(directory, found->database, plan.change);
  }
  return plan;
}

// A node holds at most one replica of each key, however much room it has.
base::Status check_space(const RequestContext& context, const model::Directory& directory,
                         const KeyspaceRecord& before, const KeyspaceRecord& after,
                         KeyspacePlan& plan) {
  const placement::ClusterInfo cluster_info = context.parts().controller.cluster_info_of(directory);
  const std::uint64_t bytes = bytes_of(context, cluster_info, before);
  std::size_t replicas = after.replicas;
  for (const auto& [zone, count] : after.read_replicas) {
    replicas += count;
  }
  replicas = after.partition == model::Partition::unsharded
                 ? cluster_info.nodes.size()
                 : std::min(replicas, cluster_info.nodes.size());
  const std::uint64_t needed = after.store.empty() ? bytes * replicas : 0;
  std::uint64_t usable = 0;
  for (const placement::NodeInfo& node : cluster_info.nodes) {
    usable += std::min(bytes, placement::room_of(node).value_or(bytes));
  }
  plan.view["space"] = {{"disk_bytes", needed}, {"store_bytes", after.store.empty() ? 0 : bytes}};
  if (usable >= needed) {
    return {};
  }
  constexpr double kMega = 1 << 20;
  return invalid_field(fmt::format(
      "the copy needs about {:.1f} MB of disk space for each of {} replicas, and {:.1f} MB of that "
      "do not fit: "
      "free space or add nodes",
      static_cast<double>(bytes) / kMega, replicas, static_cast<double>(needed - usable) / kMega));
}

}  // namespace ostraka::admin
