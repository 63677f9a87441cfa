// Executes the requests of codec/changes/change_log.h in a shard.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/changes/change_log.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/shard_state.h"

#include <string>

namespace ostraka::kv {

[[nodiscard]] codec::ChangeLogStatus change_log_status_of(const ShardState& state,
                                                          model::KeyspaceId keyspace);

// Requires codec::is_change_log_operation(). Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Status perform_change_log_operation(ShardState& state,
                                                        const codec::Operation& operation,
                                                        codec::ResultWriter& out);

// Any entry trims the log. Returns a command for the leader of an idle shard to propose if that is
// due at the log time `now`; otherwise an empty string.
[[nodiscard]] std::string due_change_log_command(const ShardState& state, base::WallTime now);

}  // namespace ostraka::kv
