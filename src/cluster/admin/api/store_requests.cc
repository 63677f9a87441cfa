// Administrative requests about the object stores of keyspaces with shared storage.
#include "cluster/admin/api/store_requests.h"

#include "cluster/admin/api/handlers.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/shared_storage/shared_storage_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/version_check.h"
#include "codec/cluster/store_state.h"
#include "model/cache_lookup.h"
#include "storage/tables/encrypted_url.h"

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
    if (state.is_read_only) {
      stores.back()["read_only"] = true;
    }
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
base::Result<std::optional<cluster::StoreCheck>> apply_store_change(model::ObjectStoreRecord& store,
                                                                    const std::string& body,
                                                                    std::uint64_t fork) {
  const auto json = nlohmann::ordered_json::parse(body);
  OSTRAKA_ASSIGN(store, with_store_settings(store, body));
  cluster::StoreCheck check{
      .name = name_in(body), .location = {}, .takes_over = has_flag(body, "take_over")};
  if (json.contains("url")) {
    OSTRAKA_ASSIGN(const std::string url, store_url_in(json));
    if (tables::is_encrypted_url(store.url) && !tables::is_encrypted_url(url) &&
        !has_flag(body, "allow_plaintext")) {
      return cluster::invalid_field(
          "the store is encrypted, and its tables would be copied to the new URL unencrypted: "
          "begin the URL with 'encrypted+', or confirm with --allow-plaintext");
    }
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

base::Result<model::ObjectStoreRecord> parse_store(const RequestContext& context,
                                                   const std::string& body,
                                                   const model::StoresRecord& stores) {
  const RequestContext::Parts& parts = context.parts();
  OSTRAKA_TRY(cluster::require_version(context.version(), model::kClusterVersionSharedStorage,
                                       "shared storage needs"));
  const std::string name = name_in(body);
  OSTRAKA_TRY(check_store_name(name));
  const auto json = nlohmann::ordered_json::parse(body);
  if (json.contains("keep_unused_ms") && !parts.shared_storage.parts().may_record_state()) {
    return cluster::version_error(model::kClusterVersionStoreChanges, "--keep-unused needs");
  }
  OSTRAKA_ASSIGN(std::string url, store_url_in(json));
  if (tables::is_encrypted_url(url)) {
    OSTRAKA_TRY(cluster::require_version(context.version(), model::kClusterVersionStoreEncryption,
                                         "an encrypted store needs"));
  }
  if (const auto known = stores.by_name.find(name); known != stores.by_name.end()) {
    if (known->second.url == url) {
      return with_store_settings(known->second, body);
    }
    return base::fail(
        base::ErrorCode::already_exists,
        fmt::format("the store '{}' is {}; see 'ostraka store alter'", name, known->second.url));
  }
  OSTRAKA_TRY(check_store_count(stores));
  const codec::StoreState state{.allows_plaintext = false,
                                .fork = parts.shared_storage.parts().fork.value_or(0)};
  return with_store_settings({.url = std::move(url), .state = codec::encode_store_state(state)},
                             body);
}

port::Task<Reply> write_stores(RequestContext* context, cluster::ReadDirectory now) {
  OSTRAKA_CO_TRY(co_await context->write_record(now, now.directory.stores));
  co_return stores_text(now.directory);
}

port::Task<Reply> write_with_findings(RequestContext* context, cluster::StoreCheck check,
                                      cluster::ReadDirectory now) {
  cluster::SharedStorageService& storage = context->parts().shared_storage;
  const port::Completion<base::Result<cluster::StoreFindings>> checked;
  storage.checks().run(check, checked.callback());
  OSTRAKA_CO_ASSIGN(const cluster::StoreFindings found, co_await checked);
  OSTRAKA_CO_TRY(record_findings(found, check.name, now.directory));
  if (!storage.parts().may_record_state()) {
    now.directory.stores.by_name.at(check.name).state.clear();
  }
  co_return co_await write_stores(context, std::move(now));
}

// `now` has the changed record already.
port::Task<Reply> check_and_write(RequestContext* context, cluster::StoreCheck check,
                                  cluster::ReadDirectory now) {
  cluster::SharedStorageService& storage = context->parts().shared_storage;
  if (codec::state_of(now.directory.stores.by_name.at(check.name)).fork != storage.parts().fork) {
    co_return cluster::invalid_field(
        "the store's folder belongs to the original of this fork: give a "
        "URL to 'ostraka store alter'");
  }
  Reply reply = co_await write_with_findings(context, check, std::move(now));
  if (!will_be_repeated(reply)) {
    storage.checks().forget(check);
    storage.collect_soon();
  }
  co_return reply;
}

}  // namespace

base::Result<std::string> store_url_in(const nlohmann::ordered_json& json) {
  OSTRAKA_ASSIGN(std::string url, cluster::text_field(json, "url"));
  OSTRAKA_TRY(cluster::check_store_url(url));
  url.resize(std::max(url.find_last_not_of('/') + 1, url.find("://") + 4));
  return url;
}

base::Status record_findings(const cluster::StoreFindings& found, const std::string& name,
                             model::Directory& directory) {
  model::ObjectStoreRecord& store = directory.stores.by_name.at(name);
  codec::StoreState state = codec::state_of(store);
  if (!found.encrypted_member.empty() && !tables::is_encrypted_url(store.url) &&
      !state.allows_plaintext.value_or(true)) {
    return cluster::invalid_field(
        fmt::format("{} encrypts its data, but this store is not encrypted: give it a key and an "
                    "'encrypted+' URL, or confirm with --allow-plaintext",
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

base::Status check_store_name(const std::string& name) {
  if (!cluster::is_valid_name(name)) {
    return cluster::invalid_field("'name' must be 1 to 64 letters, digits, '.', '_' or '-'");
  }
  return {};
}

base::Status check_store_count(const model::StoresRecord& stores) {
  if (stores.by_name.size() >= kObjectStoresMax) {
    return cluster::invalid_field(fmt::format("a cluster has at most {} stores", kObjectStoresMax));
  }
  return {};
}

bool will_be_repeated(const base::Result<std::string>& reply) {
  return !reply.has_value() && (reply.error().code == base::ErrorCode::stale_epoch ||
                                reply.error().code == base::ErrorCode::busy);
}

Reply list_stores(const RequestContext& /*context*/, const model::Directory& directory) {
  return stores_text(directory);
}

port::Task<Reply> add_store(RequestContext* context, std::string body, cluster::ReadDirectory now) {
  OSTRAKA_CO_ASSIGN(const model::ObjectStoreRecord store,
                    parse_store(*context, body, now.directory.stores));
  OSTRAKA_CO_TRY(cluster::check_writable(store, name_in(body)));
  const cluster::StoreCheck check{.name = name_in(body),
                                  .location = {.url = store.url, .folder = store.folder}};
  now.directory.stores.by_name[check.name] = store;
  co_return co_await check_and_write(context, check, std::move(now));
}

port::Task<Reply> alter_store(RequestContext* context, std::string body,
                              cluster::ReadDirectory now) {
  const cluster::SharedStorageParts& storage = context->parts().shared_storage.parts();
  const auto store = now.directory.stores.by_name.find(name_in(body));
  if (store == now.directory.stores.by_name.end()) {
    co_return not_found_error("store", name_in(body));
  }
  if (!storage.may_record_state()) {
    co_return cluster::version_error(model::kClusterVersionStoreChanges, "'store alter' needs");
  }
  OSTRAKA_CO_TRY(cluster::check_writable(store->second, store->first));
  OSTRAKA_CO_ASSIGN(const auto check,
                    apply_store_change(store->second, body, storage.fork.value_or(0)));
  if (check.has_value()) {
    co_return co_await check_and_write(context, *check, std::move(now));
  }
  co_return co_await write_stores(context, std::move(now));
}

port::Task<Reply> remove_store(RequestContext* context, std::string body,
                               cluster::ReadDirectory now) {
  const std::string name = name_in(body);
  const auto store = now.directory.stores.by_name.extract(name);
  if (store.empty()) {
    co_return not_found_error("store", name);
  }
  if (const auto users = keyspaces_in_store(now.directory, name); !users.empty()) {
    co_return cluster::invalid_field(
        fmt::format("keyspace '{}' has its data in the store '{}'", users.front(), name));
  }
  if (!store.mapped().dropped.empty() && !has_flag(body, "force")) {
    co_return cluster::invalid_field(
        fmt::format("the tables of dropped keyspaces are still being "
                    "deleted: try again after the store's --keep-unused, or leave them in "
                    "{}/{} with --force",
                    store.mapped().url, store.mapped().folder));
  }
  // The marker stays, because a copy of the cluster may need it.
  co_return co_await write_stores(context, std::move(now));
}

}  // namespace ostraka::admin
