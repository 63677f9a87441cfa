// What one replica knows about a database that has a size limit. None of it is replicated, and
// apply never depends on it. Threads: the shard's reactor.
#pragma once

#include "model/ids.h"
#include "storage/kv/cache/access_table.h"
#include "storage/kv/cache/caches.h"
#include "storage/kv/cache/size_meter.h"

#include <cstdint>
#include <limits>
#include <optional>
#include <string>

namespace ostraka::kv {

// The progress of the leader's search for victims (victim_search.h).
struct SearchPosition {
  std::string next = {};  // a position, or a key of the expiry index; empty: a pass begins
  std::uint64_t passes = 0;
  unsigned empty_passes = 0;  // consecutive passes without a victim
  bool has_found = false;     // in this pass
  // The earliest expiry that was written since the last search.
  std::int64_t first_expiry_ms = std::numeric_limits<std::int64_t>::max();
};

struct Cache {
  Cache(ShardState& state, model::KeyspaceId keyspace_in, const CacheSetting& setting_in)
      : keyspace(keyspace_in), setting(setting_in), size(state, keyspace_in) {}

  [[nodiscard]] bool is_over_limit() const { return size.bytes() > setting.share.bytes; }
  // Whether the policy may evict a key with this expiry.
  [[nodiscard]] bool may_evict(std::int64_t expiry_ms) const {
    return setting.may_evict(expiry_ms);
  }

  const model::KeyspaceId keyspace;
  const CacheSetting& setting;
  std::string prefix;  // of the database's stored keys and rows
  SizeMeter size;
  AccessTable accesses;  // only the keys that the policy may evict
  SearchPosition search;
  // The bytes to free before the leader proposes more writes. Above the limit, each written byte
  // adds two, so that the size falls under any load without stopping writes for a large backlog.
  std::uint64_t debt_bytes = 0;
  std::uint64_t evicting_bytes = 0;   // what the leader's last command will free
  std::optional<bool> proposed_full;  // what that command sets `is_full` to
};

}  // namespace ostraka::kv
