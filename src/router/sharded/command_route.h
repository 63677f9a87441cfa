// Which shard a command belongs to, by a map.
//
// Errors: malformed, format_unknown; not_found: the keyspace is gone; stale_epoch: the map has no
// shard yet.
// Threads: one; keeps a buffer between calls.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "router/shard_map.h"

#include <cstdint>
#include <string>

namespace ostraka::router {

// A bit for each key, by its hash: commands without a common bit have no common key. All bits for
// what goes over many keys.
using KeyBits = std::uint64_t;
inline constexpr KeyBits kAllKeys = ~KeyBits{0};

struct CommandRoute {
  model::ShardId shard;
  KeyBits keys = 0;
  bool several = false;    // shards have its keys, or what has to be removed
  bool draws = false;      // a key at random, which may be in any shard
  bool scans = false;      // over keys of a keyspace that is cut, without naming them
  bool wants_all = false;  // of them, at one moment
};

// Whether it has keys of the home shard and of keyspaces that are cut.
[[nodiscard]] bool mixes_keyspaces(base::ByteView command);

// By the commands themselves; what has no key has all of its keyspace.
[[nodiscard]] bool have_common_key(base::ByteView command, base::ByteView other);

// Whether a transaction can send the operation to its shard as it is: it has one key, or it uses
// only unsharded keyspaces. Any other operation needs a write buffer.
[[nodiscard]] bool can_be_committed(const codec::Operation& operation);

class RouteFinder {
 public:
  [[nodiscard]] base::Result<CommandRoute> find(const ShardMap& map, base::ByteView command);
  // Of one operation; none when any shard can do it.
  [[nodiscard]] base::Result<CommandRoute> find(const ShardMap& map,
                                                const codec::Operation& operation);
  // Some shard of the keyspace.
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
