// The rules for the directory's object stores and for the keyspaces that use them.
//
// Errors name the invalid field or the remedy. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/directory.h"
#include "storage/tables/manifest.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::cluster {

inline constexpr std::string_view kStoreFolderPrefix = "ostraka-";

// Reads "storage" and "store" of a new keyspace whose other fields are known.
[[nodiscard]] base::Status read_storage(const nlohmann::ordered_json& json,
                                        model::KeyspaceRecord& record);
// Errors: invalid_argument, if the store is attached read-only.
[[nodiscard]] base::Status check_writable(const model::ObjectStoreRecord& store,
                                          const std::string& name);
// Errors: not_found, if the keyspace names a store that the cluster lacks; as check_writable().
[[nodiscard]] base::Status check_store_exists(const model::Directory& directory,
                                              const model::KeyspaceRecord& record);
[[nodiscard]] base::Status check_store_url(const std::string& url);
// Notes that the keyspace's objects are to be deleted. Returns false if it has none.
bool note_dropped(const model::KeyspaceRecord& keyspace, model::StoresRecord& stores);

[[nodiscard]] tables::Location location_of(const model::ObjectStoreRecord& store,
                                           model::KeyspaceId keyspace);
// Null for local storage.
[[nodiscard]] const model::ObjectStoreRecord* store_of(const model::Directory& directory,
                                                       const model::KeyspaceRecord& keyspace);

struct ChunkStorePath {
  std::uint32_t database = 0;
  std::string prefix;  // of the objects' names in the index
};
// None if the URL names another kind of store.
[[nodiscard]] std::optional<ChunkStorePath> chunk_store_path(const std::string& url);
// The database of this cluster that holds the store's objects, if any. For a store that was added
// before cluster version 6, any database with the number in the URL is taken to hold them.
[[nodiscard]] std::optional<std::uint32_t> own_chunk_database(
    const model::Directory& directory, const model::ObjectStoreRecord& store);
enum class DatabaseChange : std::uint8_t { drop, flush, eviction, shared_storage };
// Errors: invalid_argument if that would destroy the tables of a store in this database.
[[nodiscard]] base::Status check_holds_no_store(const model::Directory& directory,
                                                std::uint32_t database, DatabaseChange change);

// The store at another location. The old one becomes a source of tables, and is only read.
[[nodiscard]] model::ObjectStoreRecord moved_store(model::ObjectStoreRecord store,
                                                   const tables::Location& to);
// The store as the cluster with this fork ID uses it: in a folder of its own.
[[nodiscard]] model::ObjectStoreRecord store_of_fork(model::ObjectStoreRecord store,
                                                     std::uint64_t fork);
[[nodiscard]] std::string store_folder_name(std::uint64_t random);

}  // namespace ostraka::cluster
