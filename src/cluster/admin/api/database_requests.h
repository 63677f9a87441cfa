// Administrative requests that shard or unshard databases 0 to 15. A request only changes the
// directory; cluster/migration moves the keys.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/keyspace_changes.h"
#include "cluster/admin/api/request_context.h"
#include "model/directory.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::admin {

// Resolves a keyspace name or a number to one of databases 0 to 15.
[[nodiscard]] std::optional<std::uint32_t> default_database_named(const model::Directory& directory,
                                                                  const std::string& name);

// Plans keyspace/alter with a "partition" field for one of these databases, and fills in `change`.
// Returns the database's record; none if it is unsharded and stays so.
[[nodiscard]] base::Result<std::optional<model::KeyspaceRecord>> plan_migration(
    const RequestContext& context, const KeyspaceRequest& request, std::uint32_t database,
    model::Directory& directory, cluster::DirectoryChange& change);

}  // namespace ostraka::admin
