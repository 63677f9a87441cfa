// Streams with their groups, for DUMP and RESTORE.
//
// Threads: pure functions.
#pragma once

#include "codec/command/result_value.h"
#include "gateway/resp/command/plan.h"
#include "rdb/stream.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// Of stream_info with kStreamFull, whose array has begun: the value as Redis writes it.
[[nodiscard]] std::optional<std::string> dump_stream(codec::ResultReader& results);

// What makes the stream where nothing is.
void plan_stream(const EncodeContext& context, base::ByteView key,
                 const std::vector<rdb::StreamEntry>& entries, const rdb::StreamState& state,
                 Plan& plan);

}  // namespace ostraka::gateway::resp
