// The units of standby replication. A part is the client data of the meta shard, or one sharded
// keyspace that has a change stream. A cluster names its own parts by their keyspaces. A standby
// names the parts of its primary by their lineages, so it does not notice a migration between
// keyspaces. Threads: pure functions.
#pragma once

#include "model/directory.h"
#include "model/ids.h"

#include <string>
#include <vector>

namespace ostraka::standby {

// Database 0 stands for the unsharded databases and the functions.
inline constexpr model::KeyspaceId kMetaPart{1};

// False for leaderless and multi-leader keyspaces, and those in performance mode.
[[nodiscard]] bool can_be_followed(const model::KeyspaceRecord& keyspace);
// `local` with the settings that a standby takes from its primary.
[[nodiscard]] model::KeyspaceRecord with_followed_settings(model::KeyspaceRecord local,
                                                           const model::KeyspaceRecord& source);
// Ascending, so kMetaPart is first.
[[nodiscard]] std::vector<model::KeyspaceId> parts_of(const model::Directory& directory);
// The parts, and the targets of migrations, which must record changes as soon as they open.
[[nodiscard]] std::vector<model::KeyspaceId> recording_parts_of(const model::Directory& directory);
// The name of a part, or of one of its keyspaces, in the messages to a standby.
[[nodiscard]] model::KeyspaceId lineage_of_part(const model::Directory& directory,
                                                model::KeyspaceId part);
// The inverse. None if the keyspace was dropped or replaced, or is not known yet.
[[nodiscard]] model::KeyspaceId part_with_lineage(const model::Directory& directory,
                                                  model::KeyspaceId lineage);
// The names of the keyspaces that cannot be followed.
[[nodiscard]] std::vector<std::string> unfollowed_keyspaces(const model::Directory& directory);
// The keyspaces that hold the data of a part. Those of kMetaPart exclude resharded databases.
[[nodiscard]] std::vector<model::KeyspaceId> keyspaces_of_part(const model::Directory& directory,
                                                               model::KeyspaceId part);
[[nodiscard]] constexpr model::KeyspaceId part_of(model::KeyspaceId keyspace) {
  return model::is_partitioned(keyspace) ? keyspace : kMetaPart;
}
// Whether the keyspace can belong to a part.
[[nodiscard]] bool holds_client_data(model::KeyspaceId keyspace);
// The keyspace by which a request reaches the shards of a part. Database 0 would refuse requests
// once it is resharded.
[[nodiscard]] constexpr model::KeyspaceId address_of_part(model::KeyspaceId part) {
  return model::is_partitioned(part) ? part : model::kFunctionKeyspace;
}

}  // namespace ostraka::standby
