#include "cluster/shared_storage/store_definition.h"

#include "cluster/directory/definition_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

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

base::Status check_store_exists(const model::Directory& directory,
                                const model::KeyspaceRecord& record) {
  if (record.store.empty() || store_of(directory, record) != nullptr) {
    return {};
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
  if (std::ranges::none_of(kSchemes, [&url](auto scheme) { return url.starts_with(scheme); })) {
    return invalid_field("'url' must begin with s3://, ostraka://, ostrakas:// or file:///");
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
  return store != stores.by_name.end() && store->second.dropped.insert(keyspace.id).second;
}

tables::Location location_of(const model::ObjectStoreRecord& store, model::KeyspaceId keyspace) {
  return {.url = store.url, .folder = fmt::format("{}{}/", store.folder, keyspace.value())};
}

const model::ObjectStoreRecord* store_of(const model::Directory& directory,
                                         const model::KeyspaceRecord& keyspace) {
  const auto store = directory.stores.by_name.find(keyspace.store);
  return store == directory.stores.by_name.end() ? nullptr : &store->second;
}

}  // namespace ostraka::cluster
