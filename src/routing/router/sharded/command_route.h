// Finds the shard of a command in a shard map.
//
// Errors: malformed, format_unknown; not_found (the keyspace was dropped); stale_epoch (the map has
// no shard for it yet); unsupported (api_guard.h). Threads: one at a time, because a buffer is
// reused between calls.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "routing/router/shard_map.h"

#include <cstdint>
#include <string>

namespace ostraka::router {

// One bit per key, chosen by its hash: commands without a common bit have no common key. Range
// operations set all bits.
using KeyBits = std::uint64_t;
inline constexpr KeyBits kAllKeys = ~KeyBits{0};

struct CommandRoute {
  model::ShardId shard;
  KeyBits keys = 0;
  bool several = false;    // its keys, or the range to delete, span several shards
  bool draws = false;      // it picks a random key, which may be in any shard
  bool scans = false;      // it covers keys of a sharded keyspace without naming them
  bool wants_all = false;  // the scan must see all keys atomically
};

// Whether the command has keys in both the meta shard and a sharded keyspace.
[[nodiscard]] bool mixes_keyspaces(base::ByteView command);

// Compares the actual keys. An operation without a key covers its whole keyspace.
[[nodiscard]] bool have_common_key(base::ByteView command, base::ByteView other);

// Whether a transaction can send the operation to its shard as it is: it has one key, or it uses
// only unsharded keyspaces. Any other operation needs a write buffer.
[[nodiscard]] bool can_be_committed(const codec::Operation& operation);

class RouteFinder {
 public:
  [[nodiscard]] base::Result<CommandRoute> find(const ShardMap& map, base::ByteView command);
  // The route of one operation. The shard is none if any shard can execute it.
  [[nodiscard]] base::Result<CommandRoute> find(const ShardMap& map,
                                                const codec::Operation& operation);
  // Any shard of the keyspace.
  [[nodiscard]] base::Result<CommandRoute> any(const ShardMap& map, model::KeyspaceId keyspace);

 private:
  [[nodiscard]] base::Result<CommandRoute> find_keys(const ShardMap& map,
                                                     const codec::Operation& operation);
  [[nodiscard]] base::Result<CommandRoute> find_script(const ShardMap& map,
                                                       const codec::Operation& script);
  [[nodiscard]] base::Result<CommandRoute> find_key(const ShardMap& map, model::KeyspaceId keyspace,
                                                    base::ByteView key);

  std::string position_;
};

}  // namespace ostraka::router
