// The log entries that `ostraka recover` could not apply to a replica because they need a table.
// They are rows of the shard, so they are deleted together with the replica. Design:
// docs/design/0029. Format: docs/formats/state.md.
//
// Threads: blocking. Errors: those of the engine; corruption, format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"
#include "port/log_store.h"

#include <span>
#include <vector>

namespace ostraka::kv {

// Stores the entries and empties the replica's configuration, in one write. The configurations in
// `entries` are emptied too. Each keeps its index, which a later merge entry names.
[[nodiscard]] base::Status defer_log(port::Engine& engine, model::ShardId shard,
                                     model::LogIndex configuration_index,
                                     std::span<const port::LogEntry> entries);
[[nodiscard]] base::Result<bool> has_deferred_log(port::Engine& engine, model::ShardId shard);
[[nodiscard]] base::Result<std::vector<port::LogEntry>> read_deferred_log(port::Engine& engine,
                                                                          model::ShardId shard);
[[nodiscard]] base::Status remove_deferred_log(port::Engine& engine, model::ShardId shard);
[[nodiscard]] base::Result<port::LogEntry> decode_deferred_entry(base::ByteView row);

}  // namespace ostraka::kv
