// The keyspace into which `keyspace alter` copies a keyspace, when a setting cannot change in
// place.
//
// Threads: pure functions. Errors: invalid_argument.
#pragma once

#include "base/result.h"
#include "cluster/directory/keyspace_definition.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

namespace ostraka::cluster {

// Whether a migration fence can hold in the keyspace, and its rows mean the same in another one.
[[nodiscard]] base::Status check_may_migrate(const model::Directory& directory,
                                             const model::KeyspaceRecord& keyspace);

// The source with `fields` applied. Settings that `fields` omits stay, unless they do not apply to
// the new replication. The record has the source's name and number.
[[nodiscard]] base::Result<KeyspaceDefinition> define_target(const model::Directory& directory,
                                                             const model::KeyspaceRecord& source,
                                                             const nlohmann::ordered_json& fields);

// Whether copying `keyspace` into `target`, which was defined by `fields`, would change nothing
// that needs a copy.
[[nodiscard]] bool has_layout_of(const model::Directory& directory,
                                 const model::KeyspaceRecord& keyspace,
                                 const KeyspaceDefinition& target,
                                 const nlohmann::ordered_json& fields);

// The succession of a keyspace that takes over from `source`.
[[nodiscard]] model::Succession succession_after(const model::KeyspaceRecord& source,
                                                 model::Partition partition);

}  // namespace ostraka::cluster
