// BITOP with a chunked source. Only stored chunks are read and written, so holes cost nothing,
// except in NOT.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

// Performs combine_bits. Requires that one of the sources is chunked, as the result will be.
[[nodiscard]] base::Status combine_chunks(LiveKeys& keys, const codec::Operation& operation,
                                          model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
