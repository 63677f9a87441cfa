#include "admin/api/store_requests.h"

#include "base/hash.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/shared_storage/shared_storage_service.h"
#include "cluster/shared_storage/store_definition.h"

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
    stores.push_back({{"name", name},
                      {"url", store.url},
                      {"folder", store.folder},
                      {"keyspaces", keyspaces_in_store(directory, name)},
                      {"deleting", store.dropped.size()}});
  }
  return cluster::to_text(nlohmann::ordered_json{{"stores", std::move(stores)}});
}

bool has_flag(const std::string& body, const char* field) {
  const auto json = nlohmann::ordered_json::parse(body, nullptr, /*allow_exceptions=*/false);
  return json.is_object() && json.value(field, nlohmann::ordered_json()) == true;
}

// Two clusters that were started with the same --cluster list have the same ID, but the
// incarnations of their members are random. A repeated request gets the same folder.
std::string new_store_folder(const std::string& name, const std::vector<model::Member>& members) {
  std::uint64_t hash = 0;
  for (const model::Member& member : members) {
    hash = base::hash64(name, hash ^ member.incarnation.value());
  }
  return fmt::format("ostraka-{:016x}/", hash);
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
  OSTRAKA_ASSIGN(std::string url, cluster::text_field(nlohmann::ordered_json::parse(body), "url"));
  OSTRAKA_TRY(cluster::check_store_url(url));
  url.resize(std::max(url.find_last_not_of('/') + 1, url.find("://") + 4));
  if (const auto known = stores.by_name.find(name); known != stores.by_name.end()) {
    if (known->second.url == url) {
      return known->second;
    }
    return base::fail(base::ErrorCode::already_exists,
                      fmt::format("the store '{}' is {}", name, known->second.url));
  }
  if (stores.by_name.size() >= kObjectStoresMax) {
    return cluster::invalid_field(fmt::format("a cluster has at most {} stores", kObjectStoresMax));
  }
  if (parts.shared_storage.is_node_encrypted() && !has_flag(body, "allow_plaintext")) {
    return cluster::invalid_field(
        "the nodes encrypt their data, but tables in a store are not encrypted: use the store's "
        "own encryption, and confirm with --allow-plaintext");
  }
  return model::ObjectStoreRecord{.url = std::move(url),
                                  .folder = new_store_folder(name, parts.store.members())};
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
  context_.parts().shared_storage.prepare_store(
      *store, [this, changed = std::move(now),
               done = std::move(on_reply)](const base::Status& ready) mutable {
        ready.has_value()
            ? write(changed, std::move(done))
            : done(cluster::invalid_field("the store does not work: " + ready.error().context));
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
    on_reply(
        cluster::invalid_field(fmt::format("the tables of dropped keyspaces are still being "
                                           "deleted: try again later, or leave them in "
                                           "{}/{} with --force",
                                           store.mapped().url, store.mapped().folder)));
  } else {
    // Only afterwards, because a keyspace may be created first.
    write(now, [&storage = context_.parts().shared_storage, alive = context_.alive(),
                removed = store.mapped(), done = std::move(on_reply)](auto answer) mutable {
      if (answer.has_value() && !alive.expired()) {
        storage.remove_marker(removed);
      }
      done(std::move(answer));
    });
  }
}

}  // namespace ostraka::admin
