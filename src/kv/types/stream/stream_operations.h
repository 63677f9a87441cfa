// What operations on streams do and answer (codec/command/operation.h, from stream_range on).
//
// An entry gets its id, and what is pending its time, from the log time: so every replica has the
// same. Errors are as in operations.h. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/state/live_keys.h"
#include "model/ids.h"

namespace ostraka::kv {

class StreamOperations {
 public:
  explicit StreamOperations(LiveKeys& keys) : keys_(keys) {}

  // In the entry at `index`, or a read.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  LiveKeys& keys_;
};

}  // namespace ostraka::kv
