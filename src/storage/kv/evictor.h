// Keeps the databases of a shard within their size limits. Every replica measures the sizes. The
// leader asks for commands that evict keys or mark a cache as full, and proposes them.
//
// Design: docs/design/0052. Threads: the shard's reactor. Only has_limits(), is_behind() and
// status_of() may be called from within apply.
#pragma once

#include "base/result.h"
#include "codec/command/cache_steps.h"
#include "model/ids.h"

#include <string>

namespace ostraka::kv {

class ShardState;
struct Cache;

class Evictor {
 public:
  explicit Evictor(ShardState& state) : state_(state) {}

  [[nodiscard]] bool has_limits() const;
  [[nodiscard]] codec::CacheShardStatus status_of(model::KeyspaceId keyspace) const;
  // One step of measuring. Returns true if more remains. Errors: those of the engine.
  [[nodiscard]] base::Result<bool> measure();

  // Whether the leader should delay writes until it has proposed further commands.
  [[nodiscard]] bool is_behind() const;
  // Whether next_command() should be called soon, even if nothing is applied until then.
  [[nodiscard]] bool has_work() const;
  // One bounded step. Returns the command to propose, which may be empty. Requires that the
  // previous command is applied or dropped. Errors: busy, and those of the engine.
  [[nodiscard]] base::Result<std::string> next_command();
  // The last command is applied, or will never be.
  void end_command();

 private:
  // Whether the log would accept evictions from this cache.
  [[nodiscard]] bool is_served(const Cache& cache) const;
  [[nodiscard]] bool needs_victims(const Cache& cache) const;
  [[nodiscard]] bool should_be_full(const Cache& cache) const;

  ShardState& state_;
};

}  // namespace ostraka::kv
