// The operations that set a shard's MVCC retention and close timestamps.
//
// Threads: the shard's reactor.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/shard_state.h"

namespace ostraka::kv {

[[nodiscard]] constexpr bool is_mvcc_operation(codec::OpCode code) {
  return code == codec::OpCode::mvcc_status || code == codec::OpCode::retain_history ||
         code == codec::OpCode::choose_snapshot_timestamp;
}

void perform_mvcc_operation(ShardState& state, const codec::Operation& operation,
                            codec::ResultWriter& out);

}  // namespace ostraka::kv
