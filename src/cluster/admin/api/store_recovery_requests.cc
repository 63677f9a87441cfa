// Administrative requests that recover shards from the checkpoints in a store. Each only describes
// its effect unless the body confirms it. Design: docs/design/0059.
#include "cluster/admin/api/handlers.h"
#include "cluster/admin/api/standby_guard.h"
#include "cluster/admin/api/store_requests.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/restore_loss.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/migration/migration_records.h"
#include "cluster/shared_storage/recovery/recovery_plan.h"
#include "cluster/shared_storage/shared_storage_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_owner.h"
#include "cluster/version_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

// A node waits 10 s for a request that it has forwarded to the leader.
constexpr base::Duration kStoreSearchWait = base::Duration::seconds(4);
constexpr base::Duration kStoreSearchPoll = base::Duration::milliseconds(20);

struct StoreSearch {
  std::string key;
  base::Instant deadline;
  cluster::StoreSearches::Job job = {};
};

port::Task<base::Result<cluster::StoreSurvey>> await_search(RequestContext* context,
                                                            StoreSearch search) {
  while (true) {
    if (auto result = context->parts().shared_storage.searches().poll(search.key, search.job)) {
      co_return *std::move(result);
    }
    if (context->now() >= search.deadline || !co_await context->pause(kStoreSearchPoll)) {
      co_return base::fail(base::ErrorCode::busy,
                           "the store is still being searched: repeat the request");
    }
  }
}

// Returns the IDs of the shards.
base::Result<Json> put_with_members(const RequestContext& context,
                                    const model::Directory& directory,
                                    const model::KeyspaceRecord& keyspace,
                                    std::vector<model::ShardRecord> shards,
                                    cluster::DirectoryChange& change) {
  OSTRAKA_ASSIGN(const auto members, context.parts().controller.choose_initial_members(
                                         directory, keyspace, shards.size()));
  Json ids = Json::array();
  for (std::size_t i = 0; i < shards.size(); ++i) {
    shards[i].initial_members = members[i];
    shards[i].replica_nodes = members[i];
    shards[i].log_only_nodes = cluster::log_only_founders(directory, keyspace, members[i]);
    change.put(shards[i]);
    ids.push_back(shards[i].id.value());
  }
  return ids;
}

const model::KeyspaceRecord& keyspace_of_lost(const model::Directory& directory,
                                              const cluster::LostShard& lost) {
  return *std::ranges::find(directory.keyspaces, lost.shard.bounds.keyspace,
                            &model::KeyspaceRecord::id);
}

base::Result<StoreSearch> search_for_lost(const model::Directory& directory,
                                          const std::vector<cluster::LostShard>& lost,
                                          StoreSearch search) {
  std::map<model::KeyspaceId, model::ObjectStoreRecord> stores;
  for (const cluster::LostShard& each : lost) {
    const model::KeyspaceRecord& keyspace = keyspace_of_lost(directory, each);
    // The successor has no migration fence, so a running copy would miss its writes.
    if (const model::KeyspaceRecord* const owner = cluster::migration_of(directory, keyspace);
        owner != nullptr && !cluster::is_cancelled(*owner)) {
      return cluster::invalid_field(fmt::format(
          "keyspace '{0}' is being changed: first run 'ostraka keyspace alter {0} --cancel'",
          owner->name));
    }
    if (keyspace.phase == model::MigrationPhase::retired ||
        keyspace.phase == model::MigrationPhase::vacated) {
      return cluster::invalid_field(fmt::format(
          "'{0}' has only former shards: first run 'ostraka keyspace drop {0}'", keyspace.name));
    }
    stores[keyspace.id] = *cluster::store_of(directory, keyspace);
  }
  search.job = [stores](tables::TableCache& cache) -> base::Result<cluster::StoreSurvey> {
    cluster::StoreSurvey survey;
    for (const auto& [id, store] : stores) {
      OSTRAKA_ASSIGN(survey.keyspaces[id], cluster::checkpoints_of_keyspace(cache, store, id));
    }
    return survey;
  };
  return search;
}

// Also removes the records of the shard's unfinished splits and merges.
void remove_lost_shard(const model::Directory& directory, const model::ShardRecord& lost,
                       cluster::DirectoryChange& change) {
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace == lost.bounds.keyspace && lost.bounds.holds(shard.bounds.lower)) {
      change.remove(shard.id);
    }
  }
}

port::Task<Reply> replace_lost_shards(RequestContext* context, std::string body,
                                      cluster::ReadDirectory now) {
  const StoreSearch request{.key = body, .deadline = context->now() + kStoreSearchWait};
  cluster::Controller& controller = context->parts().controller;
  OSTRAKA_CO_ASSIGN(std::vector<cluster::LostShard> lost,
                    co_await context->parts().recovery.find_without_data(
                        body, now, controller.cluster_info_of(now.directory),
                        std::bind_front(&cluster::Controller::silence_duration, &controller)));
  // The target of a cancelled copy is about to be dropped, and may have no checkpoint.
  std::erase_if(lost, [&now](const cluster::LostShard& each) {
    return cluster::is_abandoned_target(now.directory, keyspace_of_lost(now.directory, each));
  });
  OSTRAKA_CO_ASSIGN(StoreSearch search, search_for_lost(now.directory, lost, request));
  OSTRAKA_CO_ASSIGN(cluster::StoreSurvey survey, co_await await_search(context, std::move(search)));
  cluster::DirectoryChange change;
  Json rows = Json::array();
  for (const cluster::LostShard& each : lost) {
    const model::KeyspaceRecord& keyspace = keyspace_of_lost(now.directory, each);
    base::Result<cluster::RecoveredRange> found = cluster::recover_range(
        now.directory, keyspace, survey.keyspaces[keyspace.id], each.shard.bounds);
    if (!found.has_value()) {
      found.error().context +=
          "; put a restored backup in its place with 'ostraka keyspace replace', or drop it";
    }
    OSTRAKA_CO_ASSIGN(const cluster::RecoveredRange range, std::move(found));
    OSTRAKA_CO_ASSIGN(Json ids,
                      put_with_members(*context, now.directory, keyspace, range.shards, change));
    remove_lost_shard(now.directory, each.shard, change);
    if (cluster::is_being_restored(now.directory, keyspace.id)) {
      cluster::note_lost_restore(now.directory, change);
    }
    rows.push_back({{"id", each.shard.id.value()},
                    {"successors", std::move(ids)},
                    {"lost_after_ms", range.lost_after.as_milliseconds()}});
  }
  if (!change.empty() && cluster::bool_field_or_false(Json::parse(body), "recover")) {
    OSTRAKA_CO_TRY(co_await context->write(std::move(now), std::move(change)));
  }
  co_return cluster::to_text(Json{{"from_store", std::move(rows)}});
}

struct AttachRequest {
  tables::Location location = {};
  cluster::AttachOptions options = {};
  bool is_read_only = false;
  bool allows_plaintext = false;
  bool is_confirmed = false;

  [[nodiscard]] bool takes_folder() const { return is_confirmed && !is_read_only; }
  [[nodiscard]] cluster::StoreCheck check() const {
    return {.name = options.store, .location = {.url = location.url}};
  }
};

base::Result<AttachRequest> parse_attach(const std::string& body) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) {
    return cluster::invalid_field("the body must be a JSON object");
  }
  AttachRequest request{.is_read_only = cluster::bool_field_or_false(json, "read_only"),
                        .allows_plaintext = cluster::bool_field_or_false(json, "allow_plaintext"),
                        .is_confirmed = cluster::bool_field_or_false(json, "attach")};
  OSTRAKA_ASSIGN(request.location.url, store_url_in(json));
  OSTRAKA_ASSIGN(request.options.store, cluster::text_field(json, "name"));
  if (!request.options.store.empty()) {
    OSTRAKA_TRY(check_store_name(request.options.store));
  }
  OSTRAKA_ASSIGN(std::string folder, cluster::text_field(json, "folder"));
  folder.resize(folder.find_last_not_of('/') + 1);
  if (!folder.empty() &&
      !(folder.starts_with(cluster::kStoreFolderPrefix) && cluster::is_valid_name(folder))) {
    return cluster::invalid_field("'folder' must be the name of a cluster's folder, such as " +
                                  cluster::store_folder_name(0));
  }
  request.location.folder = folder.empty() ? "" : folder + "/";
  for (const Json& name : json.value("skip_keyspaces", Json::array())) {
    if (!name.is_string()) {
      return cluster::invalid_field("'skip_keyspaces' must be a list of names");
    }
    request.options.skipped_keyspaces.insert(name.get<std::string>());
  }
  return request;
}

// Adds the record of the attached store to `directory`. A read-only store is the old folder itself.
base::Result<cluster::AttachPlan> plan_with_store(model::Directory& directory,
                                                  const cluster::StoreSurvey& survey,
                                                  const AttachRequest& request,
                                                  const cluster::StoreFindings& found,
                                                  std::uint64_t fork) {
  OSTRAKA_ASSIGN(cluster::AttachPlan plan,
                 cluster::plan_attach(directory, survey, request.options));
  OSTRAKA_TRY(check_store_count(directory.stores));
  model::ObjectStoreRecord store = survey.store;
  codec::StoreState state = codec::state_of(store);
  state.allows_plaintext = request.allows_plaintext;
  state.is_own_keyspace = false;
  state.fork = fork;
  state.is_read_only = request.is_read_only;
  store.state = codec::encode_store_state(state);
  if (!request.takes_folder()) {
    directory.stores.by_name[plan.store] = std::move(store);
    return plan;
  }
  directory.stores.by_name[plan.store] = cluster::moved_store(store, {store.url, found.folder});
  OSTRAKA_TRY(record_findings(found, plan.store, directory));
  return plan;
}

// An old cluster that still runs may delete what the first survey has found, until it sees the
// owner record. That survey only ensures that a refused request leaves no record.
cluster::StoreSearches::Job attach_job(model::Directory directory, const AttachRequest& request,
                                       const cluster::StoreFindings& found) {
  directory.shards.clear();
  return [known = std::move(directory), request,
          found](tables::TableCache& cache) -> base::Result<cluster::StoreSurvey> {
    OSTRAKA_ASSIGN(cluster::StoreSurvey survey, cluster::survey_store(cache, request.location));
    if (!request.takes_folder()) {
      return survey;
    }
    model::Directory trial = known;
    OSTRAKA_TRY(plan_with_store(trial, survey, request, found, /*fork=*/0));
    OSTRAKA_TRY(cluster::write_owner(cache, survey.store, found.folder));
    return cluster::survey_store(cache, {survey.store.url, survey.store.folder});
  };
}

base::Result<Json> put_attached_keyspaces(const RequestContext& context,
                                          model::Directory& directory, cluster::AttachPlan plan,
                                          cluster::DirectoryChange& change) {
  // Those that keep their database numbers go first.
  std::ranges::sort(plan.keyspaces, std::ranges::greater(),
                    [](const cluster::AttachedKeyspace& each) { return each.record.database; });
  Json rows = Json::array();
  for (auto& [record, range] : plan.keyspaces) {
    OSTRAKA_TRY(fit_to_standby(directory, record));
    OSTRAKA_TRY(cluster::assign_database(directory, record));
    OSTRAKA_TRY(context.adapt_to_cluster(record, /*is_new=*/false));
    OSTRAKA_ASSIGN(Json ids, put_with_members(context, directory, record, range.shards, change));
    change.put(record);
    directory.keyspaces.push_back(record);
    rows.push_back({{"name", record.name},
                    {"database", record.database},
                    {"shards", std::move(ids)},
                    {"lost_after_ms", range.lost_after.as_milliseconds()}});
  }
  return rows;
}

port::Task<Reply> attach_parsed(RequestContext* context, AttachRequest request, StoreSearch search,
                                cluster::ReadDirectory now) {
  cluster::SharedStorageService& storage = context->parts().shared_storage;
  cluster::StoreFindings found;
  if (request.takes_folder()) {
    const port::Completion<base::Result<cluster::StoreFindings>> checked;
    storage.checks().run(request.check(), checked.callback());
    OSTRAKA_CO_ASSIGN(found, co_await checked);
  }
  search.job = attach_job(now.directory, request, found);
  OSTRAKA_CO_ASSIGN(const cluster::StoreSurvey survey,
                    co_await await_search(context, std::move(search)));
  OSTRAKA_CO_ASSIGN(
      const cluster::AttachPlan plan,
      plan_with_store(now.directory, survey, request, found, storage.parts().fork.value_or(0)));
  cluster::DirectoryChange change;
  change.put(now.directory.stores);
  OSTRAKA_CO_ASSIGN(Json keyspaces, put_attached_keyspaces(*context, now.directory, plan, change));
  if (request.is_confirmed) {
    OSTRAKA_CO_TRY(co_await context->write(std::move(now), std::move(change)));
    storage.collect_soon();
  }
  co_return cluster::to_text(Json{{"name", plan.store},
                                  {"folder", survey.store.folder},
                                  {"keyspaces", std::move(keyspaces)},
                                  {"skipped", plan.skipped}});
}

base::Status require_checkpoints(const RequestContext& context) {
  return cluster::require_version(context.version(), model::kClusterVersionStoreCheckpoints,
                                  "recovery from a store needs");
}

}  // namespace

port::Task<Reply> recover_from_store(RequestContext* context, std::string body,
                                     cluster::ReadDirectory now) {
  OSTRAKA_CO_TRY(require_checkpoints(*context));
  Reply reply = co_await replace_lost_shards(context, body, std::move(now));
  if (!will_be_repeated(reply)) {
    context->parts().shared_storage.searches().forget(body);
  }
  co_return reply;
}

port::Task<Reply> attach_store(RequestContext* context, std::string body,
                               cluster::ReadDirectory now) {
  OSTRAKA_CO_TRY(require_checkpoints(*context));
  OSTRAKA_CO_TRY(check_may_create(now.directory));
  OSTRAKA_CO_ASSIGN(const AttachRequest request, parse_attach(body));
  const StoreSearch search{.key = "attach " + body, .deadline = context->now() + kStoreSearchWait};
  Reply reply = co_await attach_parsed(context, request, search, std::move(now));
  if (!will_be_repeated(reply)) {
    context->parts().shared_storage.checks().forget(request.check());
    context->parts().shared_storage.searches().forget(search.key);
  }
  co_return reply;
}

}  // namespace ostraka::admin
