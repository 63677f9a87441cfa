#include "cluster/shared_storage/store_definition.h"

#include "base/hash.h"
#include "cluster/directory/definition_fields.h"
#include "codec/cluster/store_state.h"
#include "codec/resp/resp_number.h"
#include "model/cache_lookup.h"
#include "storage/tables/encrypted_url.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace ostraka::cluster {

base::Status read_storage(const nlohmann::ordered_json& json, model::KeyspaceRecord& record) {
  OSTRAKA_ASSIGN(const std::string storage, text_field(json, "storage"));
  OSTRAKA_ASSIGN(record.store, text_field(json, "store"));
  if (json.contains("storage") && storage != "local" && storage != "shared") {
    return invalid_field("'storage' must be local or shared");
  }
  if ((storage == "shared") == record.store.empty()) {
    return invalid_field(
        "'storage' shared and 'store', the name from 'ostraka store add', must be given together");
  }
  if (storage == "shared" &&
      (record.replication.kind != model::ReplicationKind::consensus ||
       record.api != model::KeyspaceApi::redis || record.sites.is_multi_leader())) {
    return invalid_field("shared storage is only for Redis keyspaces with consensus replication");
  }
  return {};
}

base::Status check_writable(const model::ObjectStoreRecord& store, const std::string& name) {
  if (!codec::state_of(store).is_read_only) {
    return {};
  }
  return invalid_field(fmt::format(
      "the store '{}' is attached read-only: drop its keyspaces, remove it, and attach it again",
      name));
}

base::Status check_store_exists(const model::Directory& directory,
                                const model::KeyspaceRecord& record) {
  if (record.store.empty()) {
    return {};
  }
  if (const model::ObjectStoreRecord* const store = store_of(directory, record)) {
    return check_writable(*store, record.store);
  }
  return base::fail(base::ErrorCode::not_found,
                    fmt::format("keyspace '{0}' needs the store '{1}': add it to this cluster with "
                                "'ostraka store add {1} URL'",
                                record.name, record.store));
}

// The URL appears in messages and metrics, and is stored in every manifest.
base::Status check_store_url(const std::string& url) {
  constexpr std::size_t kUrlBytesMax = 300;
  constexpr std::array<std::string_view, 4> kSchemes{"s3://", "file:///", "ostraka://",
                                                     "ostrakas://"};
  const std::string place = tables::underlying_url(url);
  if (std::ranges::none_of(kSchemes, [&place](auto scheme) { return place.starts_with(scheme); })) {
    return invalid_field(
        "'url' must begin with s3://, ostraka://, ostrakas:// or file:///, or with 'encrypted+' "
        "and one of these");
  }
  if (url.size() > kUrlBytesMax ||
      std::ranges::any_of(url, [](char c) { return c < ' ' || c > '~' || c == '@'; })) {
    return invalid_field(fmt::format(
        "'url' must be up to {} printable ASCII characters, without credentials", kUrlBytesMax));
  }
  return {};
}

bool note_dropped(const model::KeyspaceRecord& keyspace, model::StoresRecord& stores) {
  const auto store = stores.by_name.find(keyspace.store);
  return store != stores.by_name.end() && !codec::state_of(store->second).is_read_only &&
         store->second.dropped.insert(keyspace.id).second;
}

tables::Location location_of(const model::ObjectStoreRecord& store, model::KeyspaceId keyspace) {
  return {.url = store.url, .folder = fmt::format("{}{}/", store.folder, keyspace.value())};
}

const model::ObjectStoreRecord* store_of(const model::Directory& directory,
                                         const model::KeyspaceRecord& keyspace) {
  const auto store = directory.stores.by_name.find(keyspace.store);
  return store == directory.stores.by_name.end() ? nullptr : &store->second;
}

std::optional<ChunkStorePath> chunk_store_path(const std::string& url) {
  const std::size_t hosts_end = url.find('/', url.find("://") + 3);
  if (!tables::underlying_url(url).starts_with("ostraka") || hosts_end == std::string::npos) {
    return std::nullopt;
  }
  const std::string path = url.substr(hosts_end + 1) + "/";
  const auto database = codec::parse_resp_unsigned(path.substr(0, path.find('/')));
  if (!database.has_value() || !std::in_range<std::uint32_t>(*database)) {
    return std::nullopt;
  }
  return ChunkStorePath{.database = static_cast<std::uint32_t>(*database),
                        .prefix = path.substr(path.find('/') + 1)};
}

std::optional<std::uint32_t> own_chunk_database(const model::Directory& directory,
                                                const model::ObjectStoreRecord& store) {
  const std::optional<ChunkStorePath> path = chunk_store_path(store.url);
  if (!path.has_value()) {
    return std::nullopt;
  }
  const bool may_be_own =
      path->database < model::kDatabasesWithOwnLimit ||
      std::ranges::any_of(
          directory.keyspaces,
          [&path](const model::KeyspaceRecord& keyspace) {
            return keyspace.database == path->database && keyspace.store.empty();
          });
  return may_be_own && codec::state_of(store).is_own_keyspace.value_or(true)
             ? std::optional(path->database)
             : std::nullopt;
}

base::Status check_holds_no_store(const model::Directory& directory, std::uint32_t database,
                                  DatabaseChange change) {
  const char* const action = change == DatabaseChange::drop       ? "be dropped"
                             : change == DatabaseChange::flush    ? "be flushed or swapped"
                             : change == DatabaseChange::eviction ? "evict keys"
                                                                  : "use shared storage itself";
  for (const auto& [name, store] : directory.stores.by_name) {
    if (change < DatabaseChange::eviction &&
        std::ranges::count(directory.keyspaces, name, &model::KeyspaceRecord::store) == 0) {
      continue;
    }
    const codec::StoreState state = codec::state_of(store);
    if (std::ranges::any_of(state.sources, [&](const codec::StoreState::Source& source) {
          return own_chunk_database(directory, {.url = source.url}) == database;
        })) {
      return invalid_field(
          fmt::format("the store '{}' may still copy tables from database {}, so it cannot {}: "
                      "wait until 'ostraka store list' shows no source",
                      name, database, action));
    }
    if (own_chunk_database(directory, store) == database) {
      return invalid_field(fmt::format(
          "database {} holds the tables of the store '{}', so it cannot {}: first remove the store "
          "and its keyspaces, or move it with 'ostraka store alter'{}",
          database, name, action,
          state.is_own_keyspace.has_value()
              ? ""
              : ". If the store is in another cluster, repeat its 'ostraka store add'"));
    }
  }
  return {};
}

model::ObjectStoreRecord moved_store(model::ObjectStoreRecord store, const tables::Location& to) {
  codec::StoreState state = codec::state_of(store);
  state.sources.insert(state.sources.begin(), {.url = store.url, .folder = store.folder});
  std::erase(state.sources, codec::StoreState::Source{.url = to.url, .folder = to.folder});
  state.sources.resize(std::min(state.sources.size(), codec::StoreState::kSourcesMax));
  store.url = to.url;
  store.folder = to.folder;
  store.state = codec::encode_store_state(state);
  return store;
}

model::ObjectStoreRecord store_of_fork(model::ObjectStoreRecord store, std::uint64_t fork) {
  codec::StoreState state = codec::state_of(store);
  if (std::exchange(state.fork, fork) == fork) {
    return store;
  }
  store.state = codec::encode_store_state(state);
  return moved_store(
      store, {.url = store.url, .folder = store_folder_name(base::hash64(store.folder, fork))});
}

std::string store_folder_name(std::uint64_t random) {
  return fmt::format("{}{:016x}/", kStoreFolderPrefix, random);
}

}  // namespace ostraka::cluster
