// Parses a request about one keyspace, validates all of it, and plans its changes. Nothing here
// changes the cluster; keyspace_requests.cc carries out the plan.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/request_context.h"
#include "cluster/caches/cache_rules.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

#include <optional>
#include <string>
#include <vector>

namespace ostraka::admin {

struct KeyspaceRequest {
  std::string name;
  nlohmann::ordered_json fields = {};  // without those of the members below
  std::optional<cluster::CacheChange> size_limit = {};
  bool creates = false;
  bool is_dry_run = false;
  bool is_confirmed = false;                    // the change may weaken a guarantee
  bool cancels = false;                         // the running migration
  bool skips_standby = false;                   // the new keyspace need not reach the standby
  std::uint64_t copy_rate = 0;                  // in bytes per second; 0: the default
  std::optional<std::string> replacement = {};  // the field "with" of keyspace/replace

  [[nodiscard]] bool sets(const char* field) const { return fields.contains(field); }
  // Whether it concerns a migration.
  [[nodiscard]] bool reshards() const;
};

struct KeyspacePlan {
  // After the change. An unsharded database has a record only here, with the partition `unsharded`.
  model::KeyspaceRecord record;
  nlohmann::ordered_json view;  // the reply, without what the shards report
  cluster::DirectoryChange change = {};
  std::vector<model::ShardId> new_shards = {};
  // What keyspace_preview.h compares. Unless the request creates a keyspace, plan_change() sets
  // `before` to the current record if a planner has not. `after` is needed only if `record` does
  // not describe the keyspace at the end of the change.
  std::optional<model::KeyspaceRecord> before = {};
  std::optional<model::KeyspaceRecord> after = {};
  // Data that the change loses. It needs a confirmation, as a weaker guarantee does.
  std::string loss = {};
  // In a dry run: the voters that a shard has, and will have with the current members.
  std::size_t voters_before = 0;
  std::size_t voters_after = 0;
};

// `name` may be the number of a database from 0 to 15. Null for an unsharded database.
[[nodiscard]] const model::KeyspaceRecord* find_keyspace(const model::Directory& directory,
                                                         const std::string& name);

[[nodiscard]] base::Result<KeyspaceRequest> parse_keyspace_request(const std::string& body,
                                                                   bool creates,
                                                                   model::ClusterVersion version);

// A request of keyspace/replace.
[[nodiscard]] base::Result<KeyspaceRequest> parse_replace_request(const std::string& body,
                                                                  model::ClusterVersion version);

// For keyspace/create, keyspace/alter and keyspace/replace. Allocates identifiers from `directory`.
[[nodiscard]] base::Result<KeyspacePlan> plan_change(const RequestContext& context,
                                                     const KeyspaceRequest& request,
                                                     model::Directory& directory);
// A plan that changes nothing, with the view of keyspace/show.
[[nodiscard]] base::Result<KeyspacePlan> plan_show(const RequestContext& context,
                                                   const std::string& name,
                                                   const model::Directory& directory);

}  // namespace ostraka::admin
