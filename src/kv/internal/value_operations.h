// Operations on all that a key holds, of whatever type: by them values go from shard to shard.
//
// Errors: io_error, corruption. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/operation.h"
#include "codec/result_value.h"
#include "kv/internal/live_keys.h"
#include "model/ids.h"

namespace ostraka::kv {

[[nodiscard]] base::Status tell_value(LiveKeys& keys, const codec::Operation& value_of,
                                      codec::ResultWriter& out);
[[nodiscard]] base::Status put_value(LiveKeys& keys, const codec::Operation& operation,
                                     model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
