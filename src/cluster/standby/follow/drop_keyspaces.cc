#include "cluster/standby/follow/drop_keyspaces.h"

#include "cluster/directory/change_stream_definition.h"
#include "cluster/migration/migration_records.h"
#include "codec/cluster/migration_fence.h"
#include "gateway/resp/changes/group_state.h"
#include "model/cluster_version.h"
#include "routing/router/router.h"

#include <algorithm>

namespace ostraka::standby {

std::string drop_keyspaces_command(const cluster::ReadDirectory& now,
                                   const std::vector<model::KeyspaceId>& keyspaces,
                                   cluster::DirectoryChange change, base::ByteView more) {
  const auto is_dropped = [&keyspaces](model::KeyspaceId id) {
    return std::ranges::find(keyspaces, id) != keyspaces.end();
  };
  std::vector<model::KeyspaceId> reopened;
  std::vector<changes::Keyspace> streams;
  model::Directory directory = now.directory;
  for (const model::KeyspaceRecord& keyspace : now.directory.keyspaces) {
    if (!is_dropped(keyspace.id)) {
      continue;
    }
    cluster::remove_database(directory, keyspace, change);
    if (keyspace.database < router::kDefaultDatabases) {
      reopened.push_back(cluster::unsharded_keyspace_of(keyspace.database));
    } else {
      streams.push_back(
          {.id = keyspace.id, .database = keyspace.database, .origin = origin_of(keyspace)});
    }
  }
  const std::string removal = cluster::change_command(now, change, model::kClusterVersionStandby);
  codec::CommandBuilder command;
  codec::CommandReader reader(removal);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    command.add(operation);
  }
  // A vacated database opens only as the target of a migration, here one without keys. As in any
  // migration, the directory's version is an epoch above all earlier ones.
  for (const model::KeyspaceId database : reopened) {
    for (const codec::FenceState state : {codec::FenceState::filling, codec::FenceState::open}) {
      command.add_all(codec::set_fence_command(
          database, {}, {.state = state, .epoch = now.version, .attempt = now.version}));
    }
  }
  for (const changes::Keyspace& stream : streams) {
    command.add_all(gateway::resp::GroupState(stream).remove().take());
  }
  if (!more.empty()) {
    command.add_all(more);
  }
  return command.take();
}

}  // namespace ostraka::standby
