// The fields of a keyspace's definition that make it multi-leader. Pure functions; the errors are
// invalid_argument, and name the field.
#pragma once

#include "base/result.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

#include <string_view>

namespace ostraka::cluster {

[[nodiscard]] base::Status check_site_name(std::string_view name);

// If "replication" is "multi-leader", reads "sites", "site", "topology", "conflict" and
// "site_retention_ms" into the record. It removes "replication" from `json`, so that the
// rest defines the consensus keyspace of this site. Without "site", the local site is the only one
// in the list that `settings` lacks.
[[nodiscard]] base::Status take_sites(nlohmann::ordered_json& json,
                                      const model::SettingsRecord& settings,
                                      model::KeyspaceRecord& record);
// Reads a change of "sites". The other fields are fixed.
[[nodiscard]] base::Status alter_sites(const nlohmann::ordered_json& json,
                                       model::KeyspaceRecord& record);

// Checks a new or altered keyspace against the directory: its neighbours need addresses.
[[nodiscard]] base::Status check_sites(const model::Directory& directory,
                                       const model::KeyspaceRecord& record);

}  // namespace ostraka::cluster
