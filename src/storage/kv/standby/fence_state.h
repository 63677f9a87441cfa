// What a shard's standby fence is set to, and the stored form of that.
//
// Format: docs/formats/standby.md. Threads: none.
#pragma once

#include "base/result.h"
#include "codec/standby/steps.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstdint>
#include <string>

namespace ostraka::kv {

// The first members are those of codec::SetStandbyFenceStep and codec::StandbyFenceReport.
struct StandbyFence {
  std::uint64_t epoch = 0;
  std::uint64_t highest_epoch = 0;
  codec::StandbyMode mode = codec::StandbyMode::open;
  std::int64_t retention_ms = 0;
  bool has_lost_writes = false;
  // A promotion found no etcd store. An empty shard does not know its keyspace's API, so it raises
  // the revision if an etcd write ever creates a store.
  bool defers_revision_raise = false;

  [[nodiscard]] bool is_open() const { return mode == codec::StandbyMode::open; }
  // The fence after an unsafe recovery.
  [[nodiscard]] StandbyFence recovered() const;
  // The fence after a merge with a shard that has the fence `other`.
  [[nodiscard]] StandbyFence merged(const StandbyFence& other) const;
  friend bool operator==(const StandbyFence&, const StandbyFence&) = default;
};

// Empty for a fence that was never set.
[[nodiscard]] std::string encode_standby_fence(const StandbyFence& fence);
// Writes nothing for a fence that was never set.
void put_standby_fence(port::WriteBatch& batch, model::ShardId shard, const StandbyFence& fence);
// Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Result<StandbyFence> load_standby_fence(port::Engine& engine,
                                                            model::ShardId shard);

}  // namespace ostraka::kv
