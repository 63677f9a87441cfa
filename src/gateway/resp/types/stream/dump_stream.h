// DUMP and RESTORE of streams, including their consumer groups.
//
// Threads: pure functions.
#pragma once

#include "codec/command/result_value.h"
#include "codec/rdb/stream.h"
#include "gateway/resp/command/plan.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// Serializes the result of stream_info with kStreamFull in Redis' format. The array header has
// already been consumed.
[[nodiscard]] std::optional<std::string> dump_stream(codec::ResultReader& results);

// Adds the operations that create the stream at an absent key.
void plan_stream(const EncodeContext& context, base::ByteView key,
                 const std::vector<rdb::StreamEntry>& entries, const rdb::StreamState& state,
                 Plan& plan);

}  // namespace ostraka::gateway::resp
