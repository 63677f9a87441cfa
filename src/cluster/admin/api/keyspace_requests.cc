#include "cluster/admin/api/keyspace_requests.h"

#include "cluster/admin/api/standby_guard.h"
#include "cluster/admin/views/keyspace_view.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/directory/replication_definition.h"
#include "cluster/directory/sites_definition.h"
#include "cluster/json_text.h"
#include "cluster/shared_storage/store_definition.h"
#include "gateway/resp/changes/group_state.h"
#include "model/cache_lookup.h"
#include "model/replication_descriptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr base::Duration kLeaderPollInterval = base::Duration::milliseconds(20);
constexpr base::Duration kLeadersLimit = base::Duration::seconds(5);

const model::KeyspaceRecord* find_keyspace(const model::Directory& directory,
                                           std::string_view name) {
  const std::optional<std::uint32_t> number = default_database_named(directory, std::string(name));
  const auto at = std::ranges::find_if(directory.keyspaces, [&](const model::KeyspaceRecord& each) {
    return number.has_value() ? each.database == *number : each.name == name;
  });
  return at == directory.keyspaces.end() ? nullptr : &*at;
}

base::Status admit_keyspace(const model::Directory& directory, model::KeyspaceRecord& record) {
  for (const model::KeyspaceRecord& other : directory.keyspaces) {
    if (other.name == record.name || other.database == record.database) {
      return base::fail(base::ErrorCode::already_exists,
                        fmt::format("keyspace '{}' has this name or database number: it is "
                                    "database {}",
                                    other.name, other.database));
    }
  }
  OSTRAKA_TRY(cluster::check_sites(directory, record));
  OSTRAKA_TRY(cluster::check_store_exists(directory, record));
  OSTRAKA_TRY(fit_to_standby(directory, record));
  return cluster::assign_database(directory, record);
}

base::Result<model::KeyspaceRecord> altered_keyspace(const std::string& body,
                                                     const model::KeyspaceRecord& keyspace,
                                                     const model::Directory& directory) {
  OSTRAKA_ASSIGN(model::KeyspaceRecord altered, cluster::alter_keyspace(body, keyspace));
  OSTRAKA_TRY(cluster::check_sites(directory, altered));
  return altered;
}

// The directory keeps the records of removed nodes, so the members select among them.
Json etcd_urls_of(const std::string& keyspace, const model::Directory& directory,
                  const std::vector<model::Member>& members) {
  Json urls = Json::array();
  for (const model::NodeRecord& node : directory.nodes) {
    const auto url = node.etcd_urls.find(keyspace);
    if (url != node.etcd_urls.end() &&
        std::ranges::find(members, node.id, &model::Member::id) != members.end()) {
      urls.push_back(url->second);
    }
  }
  return urls;
}

}  // namespace

KeyspaceRequests::KeyspaceRequests(RequestContext& context)
    : context_(context),
      parts_(context.parts()),
      databases_(context),
      timer_(parts_.executor.make_timer([this] { await_leaders(); })) {}

void KeyspaceRequests::create(const std::string& body, cluster::ReadDirectory now,
                              OnReply on_reply) {
  if (const base::Status allowed = check_may_create(now.directory); !allowed.has_value()) {
    on_reply(std::unexpected(allowed.error()));
    return;
  }
  auto definition =
      cluster::parse_keyspace(body, parts_.store.members().size(), now.directory.settings);
  if (!definition.has_value()) {
    on_reply(std::unexpected(definition.error()));
    return;
  }
  if (const base::Status known = context_.adapt_to_version(definition->record, /*is_new=*/true);
      !known.has_value()) {
    on_reply(std::unexpected(known.error()));
    return;
  }
  if (const base::Status is_new = admit_keyspace(now.directory, definition->record);
      !is_new.has_value()) {
    on_reply(std::unexpected(is_new.error()));
    return;
  }
  if (!model::descriptor_of(definition->record.replication).has_shards) {
    create_on_ring(definition->record, std::move(now), std::move(on_reply));
    return;
  }
  const auto initial_members = parts_.controller.choose_initial_members(
      now.directory, definition->record, definition->split_points.size() + 1);
  if (!initial_members.has_value()) {
    on_reply(std::unexpected(initial_members.error()));
    return;
  }
  if (const base::Status enough =
          cluster::check_initial_members(definition->record, initial_members->front().size());
      !enough.has_value()) {
    on_reply(std::unexpected(enough.error()));
    return;
  }
  if (model::Sites& sites = definition->record.sites; sites.is_multi_leader()) {
    sites.local.created_ms = parts_.router.log_time_now().as_milliseconds();
  }
  const cluster::NewKeyspace added =
      cluster::add_keyspace(now.directory, *definition, *initial_members);
  cluster::DirectoryChange change;
  change.put(added.record);
  PendingCreation beginning{
      .shards = {},
      .deadline = parts_.executor.now() + kLeadersLimit,
      .answer = cluster::to_text(Json{{"name", added.record.name},
                                      {"database", added.record.database},
                                      {"partition", partition_text(added.record)},
                                      {"replicas", initial_members->front().size()},
                                      {"shards", added.shards.size()},
                                      {"history_ms", added.record.history_ms}}),
      .on_reply = std::move(on_reply)};
  for (const model::ShardRecord& shard : added.shards) {
    change.put(shard);
    beginning.shards.push_back(shard.id);
  }
  write_and_await(change, now, std::move(beginning));
}

void KeyspaceRequests::create_on_ring(model::KeyspaceRecord record, cluster::ReadDirectory now,
                                      OnReply on_reply) {
  const base::Result<std::size_t> replicas = parts_.rings.init_keyspace(record, now.directory);
  if (!replicas.has_value()) {
    on_reply(std::unexpected(replicas.error()));
    return;
  }
  cluster::DirectoryChange change;
  change.put(record);
  write_and_await(change, now,
                  {.shards = {},
                   .deadline = parts_.executor.now() + kLeadersLimit,
                   .answer = cluster::to_text(Json{{"name", record.name},
                                                   {"database", record.database},
                                                   {"partition", partition_text(record)},
                                                   {"replicas", *replicas},
                                                   {"shards", 0},
                                                   {"history_ms", 0}}),
                   .on_reply = std::move(on_reply),
                   .on_ring = record.id});
}

void KeyspaceRequests::write_and_await(const cluster::DirectoryChange& change,
                                       const cluster::ReadDirectory& now,
                                       PendingCreation beginning) {
  parts_.directory.change(now, change,
                          [this, alive = std::weak_ptr<bool>(alive_),
                           waiting = std::move(beginning)](base::Status status) mutable {
                            if (!status.has_value() || alive.expired()) {
                              waiting.on_reply(status.has_value()
                                                   ? base::Result<std::string>(waiting.answer)
                                                   : std::unexpected(std::move(status).error()));
                              return;
                            }
                            pending_creations_.push_back(std::move(waiting));
                            await_leaders();
                          });
}

// The reply is sent once clients can use the keyspace.
void KeyspaceRequests::await_leaders() {
  const base::Instant now = parts_.executor.now();
  std::vector<PendingCreation> done;
  for (std::size_t i = 0; i < pending_creations_.size();) {
    const bool begun = std::ranges::all_of(
        pending_creations_[i].shards,
        [this](model::ShardId shard) { return !parts_.reports.leader_of(shard).is_none(); });
    const model::KeyspaceId on_ring = pending_creations_[i].on_ring;
    if ((begun && (on_ring.is_none() || parts_.rings.is_known_to_all(on_ring))) ||
        now >= pending_creations_[i].deadline) {
      done.push_back(std::move(pending_creations_[i]));
      pending_creations_.erase(pending_creations_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      ++i;
    }
  }
  if (!pending_creations_.empty()) {
    timer_->arm(now + kLeaderPollInterval);
  }
  for (PendingCreation& each : done) {
    each.on_reply(std::move(each.answer));
  }
}

void KeyspaceRequests::drop(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const std::string name = name_in(body);
  if (const auto number = default_database_named(now.directory, name); number.has_value()) {
    on_reply(base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("database {0} cannot be dropped: FLUSHDB empties it, and "
                                    "'ostraka keyspace alter {0} --partition whole' unshards it",
                                    *number)));
    return;
  }
  const model::KeyspaceRecord* keyspace = find_keyspace(now.directory, name);
  if (keyspace == nullptr) {
    on_reply(not_found_error("keyspace", name));
    return;
  }
  if (const base::Status allowed = check_may_drop(now.directory, *keyspace); !allowed.has_value()) {
    on_reply(std::unexpected(allowed.error()));
    return;
  }
  if (const auto unused = cluster::check_holds_no_store(now.directory, keyspace->database,
                                                        cluster::DatabaseChange::drop);
      !unused.has_value()) {
    on_reply(std::unexpected(unused.error()));
    return;
  }
  cluster::DirectoryChange change;
  const changes::Keyspace dropped{.id = keyspace->id, .database = keyspace->database};
  change.set_frees_space();
  change.remove(keyspace->id);
  if (cluster::note_dropped(*keyspace, now.directory.stores)) {
    change.put(now.directory.stores);
  }
  if (const model::CacheId cache = model::cache_id_of(*keyspace);
      model::cache_record_of(now.directory, cache).version != 0) {
    change.remove(cache);
  }
  std::size_t shards = 0;
  for (const model::ShardRecord& shard : now.directory.shards) {
    if (shard.bounds.keyspace == keyspace->id) {
      change.remove(shard.id);
      ++shards;
    }
  }
  parts_.directory.change(
      now, change,
      [this, alive = std::weak_ptr<bool>(alive_), dropped, name, shards,
       done = std::move(on_reply)](base::Status status) mutable {
        if (status.has_value() && !alive.expired()) {
          remove_change_groups(dropped);
        }
        done(status.has_value() ? base::Result<std::string>(
                                      cluster::to_text(Json{{"dropped", name}, {"shards", shards}}))
                                : std::unexpected(std::move(status).error()));
      });
}

// A failure only leaves unused rows in the meta shard, because keyspace IDs are never reused.
void KeyspaceRequests::remove_change_groups(const changes::Keyspace& dropped) {
  constexpr base::Duration kLimit = base::Duration::seconds(5);
  if (parts_.store.find(model::kMetaShard)->cluster_version() >=
      model::kClusterVersionChangeStreams) {
    caller_.ask(gateway::resp::GroupState(dropped).remove(), parts_.executor.now() + kLimit,
                [](const base::Result<std::string>& /*results*/) {});
  }
}

void KeyspaceRequests::show(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const std::string name = name_in(body);
  const model::KeyspaceRecord* keyspace = find_keyspace(now.directory, name);
  if (keyspace == nullptr) {
    const std::optional<std::uint32_t> number = default_database_named(now.directory, name);
    on_reply(number.has_value()
                 ? base::Result<std::string>(cluster::to_text(view_of_unsharded(*number)))
                 : not_found_error("keyspace", name));
    return;
  }
  Json view = view_of(*keyspace, now.directory, parts_.reports.heard(),
                      parts_.controller.cluster_info_of(now.directory),
                      [this](model::NodeId node) { return context_.name_of(node); });
  parts_.rings.add_to_keyspace(*keyspace, view);
  if (keyspace->api == model::KeyspaceApi::etcd) {
    view["etcd_urls"] = etcd_urls_of(keyspace->name, now.directory, parts_.store.members());
  }
  on_reply(cluster::to_text(view));
}

// Replies with the updated keyspace and the settings that the current nodes cannot satisfy.
void KeyspaceRequests::alter(const std::string& body, cluster::ReadDirectory now,
                             OnReply on_reply) {
  const std::string name = name_in(body);
  const std::optional<std::uint32_t> number = default_database_named(now.directory, name);
  if (number.has_value() &&
      Json::parse(body, nullptr, /*allow_exceptions=*/false).contains("partition")) {
    databases_.place(body, *number, std::move(now), std::move(on_reply));
    return;
  }
  const model::KeyspaceRecord* const found = find_keyspace(now.directory, name);
  if (found == nullptr) {
    on_reply(number.has_value()
                 ? base::fail(base::ErrorCode::invalid_argument,
                              fmt::format("database {} is unsharded and is on every node: shard it "
                                          "with 'partition' range or slots",
                                          *number))
                 : not_found_error("keyspace", name));
    return;
  }
  const auto keyspace =
      std::ranges::find(now.directory.keyspaces, found->id, &model::KeyspaceRecord::id);
  base::Result<model::KeyspaceRecord> altered = altered_keyspace(body, *keyspace, now.directory);
  if (!altered.has_value()) {
    on_reply(std::unexpected(std::move(altered).error()));
    return;
  }
  base::Status known = context_.adapt_to_version(*altered, /*is_new=*/false);
  if (known.has_value()) {
    known = check_may_alter(now.directory, *keyspace, *altered);
  }
  if (!known.has_value()) {
    on_reply(std::unexpected(known.error()));
    return;
  }
  cluster::DirectoryChange change;
  if (altered->changes_ms < keyspace->changes_ms || altered->history_ms < keyspace->history_ms) {
    change.set_frees_space();
  }
  *keyspace = *std::move(altered);
  change.put(*keyspace);
  Json answer = definition_of(*keyspace);
  answer["shortcomings"] =
      placement_problems_of(*keyspace, parts_.controller.cluster_info_of(now.directory),
                            [this](model::NodeId node) { return context_.name_of(node); });
  parts_.directory.change(
      now, change,
      [text = cluster::to_text(answer), done = std::move(on_reply)](base::Status status) mutable {
        done(status.has_value() ? base::Result<std::string>(std::move(text))
                                : std::unexpected(std::move(status).error()));
      });
}

void KeyspaceRequests::list_keyspaces(const std::string& /*body*/, cluster::ReadDirectory now,
                                      OnReply on_reply) {
  Json list = Json::array();
  for (const model::KeyspaceRecord& keyspace : now.directory.keyspaces) {
    std::size_t shards = 0;
    std::size_t led = 0;
    std::uint64_t operations = 0;
    for (const model::ShardRecord& shard : now.directory.shards) {
      if (shard.bounds.keyspace != keyspace.id || shard.expected || shard.merged) {
        continue;
      }
      ++shards;
      if (const cluster::ReceivedShardReport* heard = parts_.reports.recent_report(shard.id)) {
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
    list.push_back(std::move(row));
  }
  on_reply(cluster::to_text(Json{{"keyspaces", std::move(list)}}));
}

void KeyspaceRequests::stop() {
  timer_->disarm();
  for (PendingCreation& each : std::exchange(pending_creations_, {})) {
    each.on_reply(std::move(each.answer));
  }
}

}  // namespace ostraka::admin
