// The operations that say how much of a shard's past is kept, and that close moments.
//
// Threads: the shard's reactor.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/state/shard_state.h"

namespace ostraka::kv {

[[nodiscard]] constexpr bool is_about_past(codec::OpCode code) {
  return code == codec::OpCode::past_status || code == codec::OpCode::keep_past ||
         code == codec::OpCode::fix_moment;
}

void perform_about_past(ShardState& state, const codec::Operation& operation,
                        codec::ResultWriter& out);

}  // namespace ostraka::kv
