// The rules for the directory's object stores and for the keyspaces that use them.
//
// Errors name the invalid field or the remedy. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/directory.h"
#include "tables/manifest.h"

#include <nlohmann/json_fwd.hpp>

#include <optional>
#include <string>

namespace ostraka::cluster {

// Reads "storage" and "store" of a new keyspace whose other fields are known.
[[nodiscard]] base::Status read_storage(const nlohmann::ordered_json& json,
                                        model::KeyspaceRecord& record);
// Errors: not_found, if the keyspace names a store that the cluster lacks.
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

}  // namespace ostraka::cluster
