#include "cluster/standby/parts.h"

#include "cluster/directory/change_stream_definition.h"
#include "cluster/keyspace_settings/settings.h"
#include "cluster/migration/migration_records.h"
#include "model/primary_config.h"
#include "model/replication_descriptor.h"
#include "routing/router/router.h"

#include <algorithm>

namespace ostraka::standby {

bool can_be_followed(const model::KeyspaceRecord& keyspace) {
  return model::descriptor_of(keyspace.replication).has_timestamps &&
         !keyspace.sites.is_multi_leader() &&
         !model::has_mode(keyspace.replication, model::BackupMode::performance);
}

model::KeyspaceRecord with_followed_settings(model::KeyspaceRecord local,
                                             const model::KeyspaceRecord& source) {
  cluster::keyspace_settings::copy(cluster::keyspace_settings::Standby::followed, source, local);
  return local;
}

std::vector<model::KeyspaceId> parts_of(const model::Directory& directory) {
  std::vector<model::KeyspaceId> parts{kMetaPart};
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (can_be_followed(keyspace) && !is_hidden(keyspace)) {
      parts.push_back(keyspace.id);
    }
  }
  return parts;
}

std::vector<model::KeyspaceId> recording_parts_of(const model::Directory& directory) {
  std::vector<model::KeyspaceId> parts = parts_of(directory);
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (is_hidden(keyspace) && is_migrating(keyspace)) {
      parts.push_back(keyspace.id);
    }
  }
  return parts;
}

model::KeyspaceId lineage_of_part(const model::Directory& directory, model::KeyspaceId part) {
  const model::KeyspaceRecord* const record = cluster::record_with_id(directory, part);
  return record == nullptr ? part : lineage_of(*record);
}

model::KeyspaceId part_with_lineage(const model::Directory& directory, model::KeyspaceId lineage) {
  if (!model::is_partitioned(lineage)) {
    return lineage;
  }
  const auto found = std::ranges::find_if(directory.keyspaces, [lineage](const auto& each) {
    return lineage_of(each) == lineage && !is_hidden(each);
  });
  return found == directory.keyspaces.end() ? model::KeyspaceId() : found->id;
}

std::vector<std::string> unfollowed_keyspaces(const model::Directory& directory) {
  std::vector<std::string> names;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (!can_be_followed(keyspace)) {
      names.push_back(keyspace.name);
    }
  }
  return names;
}

bool holds_client_data(model::KeyspaceId keyspace) {
  return model::is_partitioned(keyspace) || keyspace == model::kFunctionKeyspace ||
         (!keyspace.is_none() && keyspace.value() <= router::kDefaultDatabases);
}

std::vector<model::KeyspaceId> keyspaces_of_part(const model::Directory& directory,
                                                 model::KeyspaceId part) {
  if (model::is_partitioned(part)) {
    return {part};
  }
  std::vector<model::KeyspaceId> keyspaces;
  for (std::uint32_t number = 0; number < router::kDefaultDatabases; ++number) {
    if (std::ranges::find(directory.keyspaces, number, &model::KeyspaceRecord::database) ==
        directory.keyspaces.end()) {
      keyspaces.push_back(cluster::unsharded_keyspace_of(number));
    }
  }
  keyspaces.push_back(model::kFunctionKeyspace);
  return keyspaces;
}

}  // namespace ostraka::standby
