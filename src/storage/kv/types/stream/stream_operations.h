// Dispatches stream operations to the classes in this folder.
//
// Entry IDs and delivery times come from the log time, so they are equal on all replicas. Errors
// are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

class StreamOperations {
 public:
  explicit StreamOperations(LiveKeys& keys) : keys_(keys) {}

  // Executes a read, or a write of the entry at `index`.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  LiveKeys& keys_;
};

}  // namespace ostraka::kv
