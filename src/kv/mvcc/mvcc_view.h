// A second, read-only state of a shard, as it was at a moment: the code that reads the present
// reads that.
//
// Threads: the shard's reactor. Goes before the engine.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "kv/mvcc/mvcc_engine.h"
#include "kv/state/keyspaces.h"
#include "kv/state/shard_state.h"

#include <cstddef>
#include <optional>

namespace ostraka::kv {

// Where the keyspaces were stored at the moment; `present`: where they are. The engine must have
// all former tables. Errors: io_error, corruption.
[[nodiscard]] base::Result<Keyspaces> keyspaces_at(port::Engine& engine,
                                                   const StateMachineOptions& options,
                                                   const Keyspaces& present,
                                                   codec::Timestamp timestamp);

struct MvccView {
  // `options` are those of the shard; `skipped_max` as of MvccEngine.
  MvccView(port::Engine& real, const StateMachineOptions& options, std::size_t skipped_max);

  // Nothing has expired in it until `state.meta.applied.log_time` says so: a moment may be far
  // ahead of the log time. Errors: as keyspaces_at().
  [[nodiscard]] base::Status show(const std::optional<model::ShardBounds>& bounds,
                                  const Keyspaces& present, codec::Timestamp timestamp);

  port::Engine& real_engine;
  MvccEngine engine;
  ShardState state;
};

}  // namespace ostraka::kv
