// What a client's command does to client data, and which shards it concerns.
// Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"
#include "model/ids.h"
#include "routing/router/shard_map.h"

#include <compare>
#include <cstdint>
#include <set>
#include <span>
#include <string>

namespace ostraka::standby {

// In ascending order: a command has the highest access of its operations.
enum class Access : std::uint8_t {
  none,          // it uses only system keyspaces, such as the script cache
  reads,         // including checks, and requests that retain or close a timestamp
  renews_lease,  // an etcd keep-alive. A promotion renews all leases, so the standby needs no copy
  runs_script,   // it may write any key, or none. Its writes are refused one by one
  writes,
};

[[nodiscard]] Access access_of(base::ByteView command);
// Whether a standby follows the keyspace. One that the map lacks counts, which is safe.
[[nodiscard]] bool must_be_confirmed(const router::ShardMap& map, model::KeyspaceId keyspace);
// Whether the command names a keyspace of one of these parts (parts.h), which are ascending.
[[nodiscard]] bool uses_any_part(base::ByteView command, std::span<const model::KeyspaceId> parts);

// The positions from `lower` up to `upper`. An empty bound is no bound.
struct PositionRange {
  model::KeyspaceId keyspace;
  std::string lower = {};
  std::string upper = {};
  friend auto operator<=>(const PositionRange&, const PositionRange&) = default;
};

// Ranges of followed keyspaces that contain the keys of some commands. A stale map makes the ranges
// differ from the shards, but they still contain the keys.
class Footprint {
 public:
  // Includes the keys that are only read: the result of a write may depend on them.
  void add_command(const router::ShardMap& map, base::ByteView command);
  void add_keyspace(const router::ShardMap& map, model::KeyspaceId keyspace);
  void add_everything(const model::Directory& directory);
  void add(const Footprint& other) { ranges_.insert(other.ranges_.begin(), other.ranges_.end()); }

  [[nodiscard]] const std::set<PositionRange>& ranges() const { return ranges_; }
  [[nodiscard]] bool empty() const { return ranges_.empty(); }
  // The part with the highest ID; none if the footprint is empty.
  [[nodiscard]] model::KeyspaceId last_part() const;

 private:
  void add_key(const router::ShardMap& map, model::KeyspaceId keyspace, base::ByteView key);

  std::set<PositionRange> ranges_;
  model::KeyspaceId
      last_lineage_;  // a replacement is new to the standby, whatever its keyspace's ID
};

}  // namespace ostraka::standby
