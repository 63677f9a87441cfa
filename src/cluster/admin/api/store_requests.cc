#include "cluster/admin/api/store_requests.h"

#include "cluster/directory/definition_fields.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/shared_storage/shared_storage_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/standby/roles/role_state.h"
#include "codec/cluster/store_state.h"
#include "model/cache_lookup.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

constexpr std::size_t kObjectStoresMax = 32;

std::vector<std::string> keyspaces_in_store(const model::Directory& directory,
                                            const std::string& store) {
  std::vector<std::string> names;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.store == store) {
      names.push_back(keyspace.name);
    }
  }
  return names;
}

std::string stores_text(const model::Directory& directory) {
  auto stores = nlohmann::ordered_json::array();
  for (const auto& [name, store] : directory.stores.by_name) {
    const codec::StoreState state = codec::state_of(store);
    auto sources = nlohmann::ordered_json::array();
    for (const codec::StoreState::Source& source : state.sources) {
      sources.push_back(source.url + "/" + source.folder);
    }
    stores.push_back({{"name", name},
                      {"url", store.url},
                      {"folder", store.folder},
                      {"keyspaces", keyspaces_in_store(directory, name)},
                      {"deleting", store.dropped.size()},
                      {"keep_unused_ms", state.keep_unused.as_milliseconds()},
                      {"copying_from", sources}});
    if (const auto database = cluster::own_chunk_database(directory, store)) {
      stores.back()["database"] = *database;
    }
  }
  return cluster::to_text(nlohmann::ordered_json{{"stores", std::move(stores)}});
}

bool has_flag(const std::string& body, const char* field) {
  const auto json = nlohmann::ordered_json::parse(body, nullptr, /*allow_exceptions=*/false);
  return json.is_object() && json.value(field, nlohmann::ordered_json()) == true;
}

std::unexpected<base::Error> needs_store_changes(const char* what) {
  return base::fail(
      base::ErrorCode::unsupported,
      fmt::format("{} needs cluster version 6: upgrade every node, and see --raise-version-after",
                  what));
}

base::Result<std::string> store_url_in(const nlohmann::ordered_json& json) {
  OSTRAKA_ASSIGN(std::string url, cluster::text_field(json, "url"));
  OSTRAKA_TRY(cluster::check_store_url(url));
  url.resize(std::max(url.find_last_not_of('/') + 1, url.find("://") + 4));
  return url;
}

base::Result<model::ObjectStoreRecord> with_store_settings(model::ObjectStoreRecord store,
                                                           const std::string& body) {
  codec::StoreState state = codec::state_of(store);
  OSTRAKA_ASSIGN(
      const std::uint64_t keep_ms,
      cluster::number_field(nlohmann::ordered_json::parse(body), "keep_unused_ms",
                            static_cast<std::uint64_t>(state.keep_unused.as_milliseconds()), 0,
                            codec::StoreState::kKeepUnusedMax.as_milliseconds()));
  state.keep_unused = base::Duration::milliseconds(static_cast<std::int64_t>(keep_ms));
  if (has_flag(body, "allow_plaintext")) {
    state.allows_plaintext = true;
  }
  store.state = codec::encode_store_state(state);
  return store;
}

// Changes `store`, and returns the check that must pass first, if any.
base::Result<std::optional<cluster::StoreCheck>> alter_store(model::ObjectStoreRecord& store,
                                                             const std::string& body,
                                                             std::uint64_t fork) {
  const auto json = nlohmann::ordered_json::parse(body);
  OSTRAKA_ASSIGN(store, with_store_settings(store, body));
  cluster::StoreCheck check{
      .name = name_in(body), .location = {}, .takes_over = has_flag(body, "take_over")};
  if (json.contains("url")) {
    OSTRAKA_ASSIGN(const std::string url, store_url_in(json));
    check.folder_with_tables = has_flag(body, "force") ? "" : store.folder;
    store = cluster::store_of_fork(
        cluster::moved_store(store, {.url = url, .folder = store.folder}), fork);
  } else if (!check.takes_over) {
    return std::nullopt;
  }
  check.location = {.url = store.url, .folder = store.folder};
  return check;
}

base::Status check_own_chunk_store(const model::Directory& directory, std::uint32_t database) {
  const auto keyspace =
      std::ranges::find(directory.keyspaces, database, &model::KeyspaceRecord::database);
  const bool is_unsharded = keyspace == directory.keyspaces.end();
  const model::CacheId cache =
      is_unsharded ? model::cache_id_of_database(database) : model::cache_id_of(*keyspace);
  OSTRAKA_ASSIGN(const standby::RoleRecord role, standby::decode_role_record(directory.standby));
  const char* problem = nullptr;
  if (role.is_paired()) {
    problem = "the cluster is paired, and a standby cannot write to it";
  } else if (!is_unsharded && !keyspace->store.empty()) {
    problem = "it has shared storage itself";
  } else if (model::cache_record_of(directory, cache).limit.policy !=
             model::EvictionPolicy::noeviction) {
    problem = "its eviction policy would delete parts of tables";
  }
  return problem == nullptr ? base::Status()
                            : cluster::invalid_field(fmt::format(
                                  "database {} of this cluster cannot be its own chunk store: {}",
                                  database, problem));
}

base::Status record_findings(const cluster::StoreFindings& found, const std::string& name,
                             model::Directory& directory) {
  model::ObjectStoreRecord& store = directory.stores.by_name.at(name);
  codec::StoreState state = codec::state_of(store);
  if (!found.encrypted_member.empty() && !state.allows_plaintext.value_or(true)) {
    return cluster::invalid_field(
        fmt::format("{} encrypts its data, but tables in a store are not encrypted: use the "
                    "store's own encryption, and confirm with --allow-plaintext",
                    found.encrypted_member));
  }
  if (found.is_own_keyspace.value_or(false)) {
    OSTRAKA_TRY(check_own_chunk_store(directory, cluster::chunk_store_path(store.url)->database));
  }
  state.is_own_keyspace = found.is_own_keyspace;
  store.state = codec::encode_store_state(state);
  store.folder = found.folder;
  return {};
}

}  // namespace

void StoreRequests::list(const std::string& /*body*/, cluster::ReadDirectory now,
                         OnReply on_reply) {
  on_reply(stores_text(now.directory));
}

base::Result<model::ObjectStoreRecord> StoreRequests::parse_store(
    const std::string& body, const model::StoresRecord& stores) const {
  const RequestContext::Parts& parts = context_.parts();
  if (parts.store.find(model::kMetaShard)->cluster_version() <
      model::kClusterVersionSharedStorage) {
    return base::fail(base::ErrorCode::unsupported,
                      "shared storage needs cluster version 5: upgrade every node, and see "
                      "--raise-version-after");
  }
  const std::string name = name_in(body);
  if (!cluster::is_valid_name(name)) {
    return cluster::invalid_field("'name' must be 1 to 64 letters, digits, '.', '_' or '-'");
  }
  const auto json = nlohmann::ordered_json::parse(body);
  if (json.contains("keep_unused_ms") && !parts.shared_storage.parts().may_record_state()) {
    return needs_store_changes("--keep-unused");
  }
  OSTRAKA_ASSIGN(std::string url, store_url_in(json));
  if (const auto known = stores.by_name.find(name); known != stores.by_name.end()) {
    if (known->second.url == url) {
      return with_store_settings(known->second, body);
    }
    return base::fail(
        base::ErrorCode::already_exists,
        fmt::format("the store '{}' is {}; see 'ostraka store alter'", name, known->second.url));
  }
  if (stores.by_name.size() >= kObjectStoresMax) {
    return cluster::invalid_field(fmt::format("a cluster has at most {} stores", kObjectStoresMax));
  }
  const codec::StoreState state{.allows_plaintext = false,
                                .fork = parts.shared_storage.parts().fork.value_or(0)};
  return with_store_settings({.url = std::move(url), .state = codec::encode_store_state(state)},
                             body);
}

void StoreRequests::write(const cluster::ReadDirectory& now, OnReply on_reply) {
  cluster::DirectoryChange change;
  change.put(now.directory.stores);
  context_.write(change, now, stores_text(now.directory), std::move(on_reply));
}

void StoreRequests::add(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const base::Result<model::ObjectStoreRecord> store = parse_store(body, now.directory.stores);
  if (!store.has_value()) {
    on_reply(std::unexpected(store.error()));
    return;
  }
  now.directory.stores.by_name[name_in(body)] = *store;
  check_and_write({.name = name_in(body), .location = {.url = store->url, .folder = store->folder}},
                  std::move(now), std::move(on_reply));
}

void StoreRequests::alter(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const cluster::SharedStorageParts& storage = context_.parts().shared_storage.parts();
  const auto store = now.directory.stores.by_name.find(name_in(body));
  if (store == now.directory.stores.by_name.end()) {
    on_reply(not_found_error("store", name_in(body)));
  } else if (!storage.may_record_state()) {
    on_reply(needs_store_changes("'store alter'"));
  } else if (const auto check = alter_store(store->second, body, storage.fork.value_or(0));
             !check.has_value()) {
    on_reply(std::unexpected(check.error()));
  } else if (check->has_value()) {
    check_and_write(**check, std::move(now), std::move(on_reply));
  } else {
    write(now, std::move(on_reply));
  }
}

void StoreRequests::check_and_write(const cluster::StoreCheck& check, cluster::ReadDirectory now,
                                    OnReply on_reply) {
  cluster::SharedStorageService& storage = context_.parts().shared_storage;
  if (codec::state_of(now.directory.stores.by_name.at(check.name)).fork != storage.parts().fork) {
    on_reply(
        cluster::invalid_field("the store's folder belongs to the original of this fork: give a "
                               "URL to 'ostraka store alter'"));
    return;
  }
  // The result of the check stays for a request that will be repeated.
  auto reply = [&storage, alive = context_.alive(), check,
                done = std::move(on_reply)](base::Result<std::string> answer) mutable {
    const bool is_repeated =
        !answer.has_value() && (answer.error().code == base::ErrorCode::stale_epoch ||
                                answer.error().code == base::ErrorCode::busy);
    if (!alive.expired() && !is_repeated) {
      storage.checks().forget(check);
      storage.collect_soon();
    }
    done(std::move(answer));
  };
  storage.checks().run(
      check, [this, &storage, name = check.name, changed = std::move(now),
              done = std::move(reply)](const base::Result<cluster::StoreFindings>& found) mutable {
        const base::Status recorded = found.has_value()
                                          ? record_findings(*found, name, changed.directory)
                                          : std::unexpected(found.error());
        if (!storage.parts().may_record_state()) {
          changed.directory.stores.by_name.at(name).state.clear();
        }
        recorded.has_value() ? write(changed, std::move(done))
                             : done(std::unexpected(recorded.error()));
      });
}

void StoreRequests::remove(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const std::string name = name_in(body);
  const auto store = now.directory.stores.by_name.extract(name);
  if (store.empty()) {
    on_reply(not_found_error("store", name));
  } else if (const auto users = keyspaces_in_store(now.directory, name); !users.empty()) {
    on_reply(cluster::invalid_field(
        fmt::format("keyspace '{}' has its data in the store '{}'", users.front(), name)));
  } else if (!store.mapped().dropped.empty() && !has_flag(body, "force")) {
    on_reply(cluster::invalid_field(
        fmt::format("the tables of dropped keyspaces are still being "
                    "deleted: try again after the store's --keep-unused, or leave them in "
                    "{}/{} with --force",
                    store.mapped().url, store.mapped().folder)));
  } else {
    write(now, std::move(on_reply));  // the marker stays, because a copy of the cluster may need it
  }
}

}  // namespace ostraka::admin
