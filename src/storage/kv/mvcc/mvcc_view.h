// A second, read-only ShardState that shows the shard as of an MVCC timestamp, so that the ordinary
// read code can serve historical reads.
//
// Threads: the shard's reactor. Must not outlive the engine.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "storage/kv/mvcc/mvcc_engine.h"
#include "storage/kv/state/keyspaces.h"
#include "storage/kv/state/shard_state.h"

#include <cstddef>
#include <optional>

namespace ostraka::kv {

// The keyspace table at `timestamp`; `present` is the current table. Requires that the engine has
// all old versions of the table. Errors: io_error, corruption.
[[nodiscard]] base::Result<Keyspaces> keyspaces_at(port::Engine& engine,
                                                   const StateMachineOptions& options,
                                                   const Keyspaces& present,
                                                   codec::Timestamp timestamp);

struct MvccView {
  // `options` are the shard's options; for `skipped_max`, see MvccEngine.
  MvccView(port::Engine& real, const StateMachineOptions& options, std::size_t skipped_max);

  // Selects the timestamp. Expiry in the view follows `state.meta.applied.log_time`, because a
  // timestamp may be far ahead of the log time. Errors: as keyspaces_at().
  [[nodiscard]] base::Status show(const std::optional<model::ShardBounds>& bounds,
                                  const Keyspaces& present, codec::Timestamp timestamp);

  port::Engine& real_engine;
  MvccEngine engine;
  ShardState state;
};

}  // namespace ostraka::kv
