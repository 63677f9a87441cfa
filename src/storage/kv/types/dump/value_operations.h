// Operations that read or replace a key's entire value, of any type. They move values between
// shards.
//
// Errors: io_error, corruption. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

[[nodiscard]] base::Status answer_value_of(LiveKeys& keys, const codec::Operation& value_of,
                                           codec::ResultWriter& out);
[[nodiscard]] base::Status put_value(LiveKeys& keys, const codec::Operation& operation,
                                     model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
